package bridgefilter

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// bufferSize bounds the bytes of a transaction, and of the kernel's answers to it. The default is too small for a hundred groups.
const bufferSize = 32 << 20

// transacting is held during a transaction, since the library numbers sets in a global variable.
var transacting sync.Mutex

// A transaction collects changes of one table, which the kernel makes all at once or not at all.
type transaction struct {
	*nftables.Conn
	table *nftables.Table
	err   error // the first one
}

// transact commits the changes that f makes to the table with that name.
func transact(name string, f func(*transaction)) error {
	transacting.Lock()
	defer transacting.Unlock()
	c, err := nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(c *netlink.Conn) error {
		return errors.Join(c.SetReadBuffer(bufferSize), c.SetWriteBuffer(bufferSize))
	}))
	if err != nil {
		return explain(err)
	}
	x := &transaction{Conn: c, table: &nftables.Table{Name: name, Family: nftables.TableFamilyBridge}}
	f(x)
	if x.err == nil {
		x.err = c.Flush()
	}
	go func() { _ = c.CloseLasting() }() // it waits until the kernel has freed the old rules
	return explain(x.err)
}

// explain makes one short sentence of the kernel's errors, of which a transaction has one for each change.
func explain(err error) error {
	errno, ok := errors.AsType[unix.Errno](err)
	switch {
	case !ok:
		return err
	case errors.Is(errno, os.ErrPermission):
		return errors.New("the agent must run as root")
	case slices.Contains([]unix.Errno{unix.EOPNOTSUPP, unix.EPROTONOSUPPORT, unix.EAFNOSUPPORT}, errno):
		return errors.New("the kernel lacks nftables for bridges")
	}
	return fmt.Errorf("nftables: %w", errno)
}

// Write creates or replaces the table in the kernel. Its chains stay hooked, so that no frame slips between the old and the new rules.
func (t Table) Write() error {
	return transact(t.Name, func(x *transaction) {
		if x.exists() {
			x.empty()
		}
		x.add(t)
	})
}

// Probe returns why this process could not write t or call [PortOf], or nil. No rule takes effect.
func (t Table) Probe() error {
	c, err := dialIn(os.Getpid())
	if err != nil {
		return explain(err)
	}
	defer c.Close()
	t.LimitEgress = true
	return transact(t.Name+"-probe", func(x *transaction) {
		x.add(t)
		x.DelTable(x.table)
	})
}

// Exists reports whether the kernel shows this process a table with that name.
func Exists(name string) bool {
	var exists bool
	err := transact(name, func(x *transaction) { exists = x.exists() })
	return err == nil && exists
}

// Remove deletes the table with that name, if it [Exists].
func Remove(name string) error {
	if !Exists(name) {
		return nil
	}
	return transact(name, func(x *transaction) { x.DelTable(x.table) })
}

func (x *transaction) exists() bool {
	_, err := x.ListTableOfFamily(x.table.Name, x.table.Family)
	return err == nil
}

// empty deletes all rules and sets.
func (x *transaction) empty() {
	sets, err := x.GetSets(x.table)
	x.err = cmp.Or(x.err, err)
	x.FlushTable(x.table)
	for _, s := range sets {
		if !s.Anonymous { // those go with their rules
			x.DelSet(s)
		}
	}
}

// set adds a set of ports.
func (x *transaction) set(name string, ports []Port) *nftables.Set {
	s := &nftables.Set{Table: x.table, Name: name, KeyType: nftables.TypeIFIndex, KeyByteOrder: binaryutil.NativeEndian}
	elements := make([]nftables.SetElement, len(ports))
	for i, p := range ports {
		elements[i].Key = binary.NativeEndian.AppendUint32(nil, uint32(p))
	}
	x.err = cmp.Or(x.err, x.AddSet(s, elements))
	return s
}

// chain adds a chain at a hook, and returns a function that appends a rule to it. What no rule drops is accepted.
func (x *transaction) chain(name string, hook *nftables.ChainHook) func(...clause) {
	c := x.AddChain(&nftables.Chain{
		Table: x.table, Name: name, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: nftables.ChainPriorityFilter,
	})
	return func(clauses ...clause) {
		x.AddRule(&nftables.Rule{Table: x.table, Chain: c, Exprs: slices.Concat(clauses...)})
	}
}
