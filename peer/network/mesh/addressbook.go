package mesh

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// addressRetention is how long an address stays reserved for its owner after its last use, at least. A program
// that has cached it must not reach another service.
const addressRetention = time.Hour

// addressBook has the virtual IP addresses and loopback ports that this node has assigned. It is stored on disk,
// so that they survive restarts.
type addressBook struct {
	Services map[string]*entry `json:"services"` // by job
	Projects map[string]*entry `json:"projects"` // the addresses of DNS servers, by project
	Locals   map[string]*entry `json:"locals"`   // by project and service, such as "shop/db": ports for programs on the node itself
	// Tasks has the addresses of single tasks by slot, such as "shop-db.0" or "shop-db.0/ready". The files of earlier releases lack it.
	Tasks map[string]*entry `json:"tasks"`
}

// An entry is the address or port of one owner: a service, a project's DNS server, a task, or a service's loopback
// port. Owners of all kinds draw from one pool of addresses.
type entry struct {
	Address netip.Addr `json:"address,omitzero"` // in the network of the tasks
	Port    uint16     `json:"port,omitempty"`   // on the node's loopback; only of Locals
	Unused  time.Time  `json:"unused,omitzero"`  // since when the owner is gone; zero while it is in use
}

// String returns the key of k in [addressBook.Locals].
func (k nameKey) String() string { return k.project + "/" + k.name }

// parseNameKey is the opposite of [nameKey.String]. Names of services have no slash.
func parseNameKey(owner string) nameKey {
	at := strings.LastIndexByte(owner, '/')
	return nameKey{owner[:max(at, 0)], owner[at+1:]}
}

func newAddressBook() *addressBook {
	return &addressBook{map[string]*entry{}, map[string]*entry{}, map[string]*entry{}, map[string]*entry{}}
}

// check fails if b cannot have been written by this package.
func (b *addressBook) check() error {
	if b.Services == nil || b.Projects == nil || b.Locals == nil {
		return errors.New("a section is missing")
	}
	owners := map[netip.Addr]string{}
	for _, entries := range []map[string]*entry{b.Services, b.Projects, b.Locals, b.Tasks} {
		for owner, e := range entries {
			if e == nil {
				return fmt.Errorf("the address entry for %.80q is empty", owner)
			}
			if other, ok := owners[e.Address]; ok && e.Address.IsValid() {
				return fmt.Errorf("%.80q and %.80q have the same address %s", owner, other, e.Address)
			}
			owners[e.Address] = owner
		}
	}
	return nil
}

// inUse reports whether e was used within the last hour.
func (e *entry) inUse(now time.Time) bool {
	return e.Unused.IsZero() || now.Sub(e.Unused) < addressRetention
}

// mark creates or revives the entries of all owners in used, and stamps the others with the time since when they
// are unused. It reports whether entries changed.
func mark(entries map[string]*entry, used map[string]bool, now time.Time) (changed bool) {
	for owner, is := range used {
		if e := entries[owner]; !is {
			continue
		} else if e == nil {
			entries[owner], changed = &entry{}, true
		} else if !e.Unused.IsZero() {
			e.Unused, changed = time.Time{}, true
		}
	}
	for owner, e := range entries {
		if !used[owner] && e.Unused.IsZero() {
			e.Unused, changed = now, true
		}
	}
	return changed
}

// markLocals updates which loopback ports are in use: those whose project has tasks on this node. It releases
// those that were unused for an hour, and reports whether b changed.
func (b *addressBook) markLocals(projects map[string]bool, now time.Time) (changed bool) {
	used := map[string]bool{}
	for owner := range b.Locals {
		used[owner] = projects[parseNameKey(owner).project]
	}
	changed = mark(b.Locals, used, now)
	for owner, e := range b.Locals {
		if !e.inUse(now) {
			delete(b.Locals, owner)
			changed = true
		}
	}
	return changed
}

// touch makes an entry for owner, unless there is one, and keeps it for another hour.
func touch(entries map[string]*entry, owner string, now time.Time) *entry {
	e := entries[owner]
	if e == nil {
		e = &entry{Unused: now}
		entries[owner] = e
	}
	if !e.Unused.IsZero() {
		e.Unused = now
	}
	return e
}

// assign gives an address to each project, service and task that has none and is in use. It prefers those
// that nobody has had, and then takes the ones that were unused for the longest time, but at least for
// an hour. Tasks get half of all addresses at most, so that a large service leaves some for the others.
// It returns how many owners got none, and whether b changed.
func (b *addressBook) assign(all netip.Prefix, now time.Time) (without int, changed bool) {
	type holder struct {
		entries map[string]*entry
		owner   string
		*entry
	}
	var idle, wanting []holder
	taken := map[netip.Addr]bool{}
	forTasks := 1 << (all.Addr().BitLen() - all.Bits()) / 2 // how many more they may get
	for _, e := range b.Tasks {
		if all.Contains(e.Address) && e.inUse(now) {
			forTasks--
		}
	}
	for _, entries := range []map[string]*entry{b.Projects, b.Services, b.Tasks} {
		for _, owner := range slices.Sorted(maps.Keys(entries)) {
			e := entries[owner]
			known := all.Contains(e.Address) // not if the network was made again with other addresses
			switch {
			case known && e.inUse(now):
				taken[e.Address] = true
			case known:
				taken[e.Address] = true
				idle = append(idle, holder{entries, owner, e})
			case e.inUse(now) && e == b.Tasks[owner] && forTasks <= 0:
				changed = changed || e.Address.IsValid()
				e.Address = netip.Addr{}
				without++
			case e.inUse(now):
				if e == b.Tasks[owner] {
					forTasks--
				}
				wanting = append(wanting, holder{entries, owner, e})
			default:
				delete(entries, owner)
				changed = true
			}
		}
	}
	slices.SortStableFunc(idle, func(x, y holder) int { return x.Unused.Compare(y.Unused) })
	for _, e := range wanting {
		name := e.owner
		if e.entry == b.Projects[name] {
			name += "/dns" // a job may have the same name
		}

		old := e.Address
		e.Address = freeAddress(all, name, taken)
		switch {
		case e.Address.IsValid():
			taken[e.Address] = true
		case len(idle) > 0:
			e.Address = idle[0].Address
			delete(idle[0].entries, idle[0].owner)
			idle = idle[1:]
		default:
			without++
		}
		changed = changed || e.Address != old
	}
	return without, changed
}

// freeAddress returns the first address that is not taken, starting at one that is derived from the owner's name. It returns the zero
// value if all are taken.
//
// Programs such as Redis Sentinel pass resolved addresses to other nodes, and equal hosts have the same range. With derived addresses,
// such an address nearly always means the same there, or nothing. The derivation must therefore not change between releases.
func freeAddress(all netip.Prefix, owner string, taken map[netip.Addr]bool) netip.Addr {
	// The first address is the gateway's own, and the last may be the broadcast address.
	first := binary.BigEndian.Uint32(all.Masked().Addr().AsSlice()) + 1
	usable := 1<<(32-all.Bits()) - 2
	if len(taken) >= usable {
		return netip.Addr{}
	}

	hash := sha256.Sum256([]byte(owner))
	for offset := binary.BigEndian.Uint32(hash[:]); ; offset++ {
		var octets [4]byte
		binary.BigEndian.PutUint32(octets[:], first+offset%uint32(usable))
		if address := netip.AddrFrom4(octets); !taken[address] {
			return address
		}
	}
}
