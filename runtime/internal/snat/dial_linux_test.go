package snat

import (
	"errors"
	"net"
	"net/netip"
	"testing"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
)

var (
	ownAddr    = netip.MustParseAddrPort("127.0.0.1:40000")
	serverAddr = netip.MustParseAddrPort("127.0.0.2:80")
	clientAddr = netip.MustParseAddrPort("127.0.0.3:5000")
)

// listenInNamespace moves the test into a new network namespace that has only loopback, and listens there at serverAddr.
func listenInNamespace(t testing.TB) net.Listener {
	t.Helper()
	testkit.EnterNetwork(t)

	l, err := net.Listen("tcp4", serverAddr.String())
	testkit.Must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// enableNAT adds a masquerade rule, as Docker does. Without any NAT rule, the kernel translates no addresses.
func enableNAT(t testing.TB) {
	t.Helper()
	var c nftables.Conn
	nat := c.AddTable(&nftables.Table{Name: "nat", Family: nftables.TableFamilyIPv4})
	chain := c.AddChain(&nftables.Chain{
		Name: "postrouting", Table: nat, Type: nftables.ChainTypeNAT,
		Hooknum: nftables.ChainHookPostrouting, Priority: nftables.ChainPriorityNATSource,
	})
	c.AddRule(&nftables.Rule{Table: nat, Chain: chain, Exprs: []expr.Any{&expr.Masq{}}})
	testkit.Must(t, c.Flush())
}

func TestServerSeesClient(t *testing.T) {
	l := listenInNamespace(t)
	enableNAT(t)
	d := New(netip.Prefix{}, ownAddr.Addr())
	connect := func() netip.AddrPort {
		c, err := d.Dial(t.Context(), clientAddr, serverAddr)
		testkit.Must(t, err)
		accepted, err := l.Accept()
		testkit.Must(t, err)
		t.Cleanup(func() { _ = errors.Join(c.Close(), accepted.Close()) })
		return netip.MustParseAddrPort(accepted.RemoteAddr().String())
	}

	if got := connect(); got != clientAddr {
		t.Errorf("first connection: got %v, want %v", got, clientAddr)
	}
	if got := connect(); got.Addr() != clientAddr.Addr() || got == clientAddr {
		t.Errorf("second connection: got %v, want another port of %v", got, clientAddr.Addr())
	}
}

func TestOnlyEndedEntryIsReplaced(t *testing.T) {
	listenInNamespace(t)
	enableNAT(t)
	conntrack, err := openTable()
	testkit.Must(t, err)
	defer conntrack.close()

	testkit.Must(t, conntrack.add(ownAddr, serverAddr, clientAddr))
	if err := conntrack.check(ownAddr, serverAddr, clientAddr.Addr()); !errors.Is(err, ErrUnchanged) {
		t.Errorf("unused entry: got %v, want %v", err, ErrUnchanged)
	}

	c, err := net.DialTCP("tcp4", net.TCPAddrFromAddrPort(ownAddr), net.TCPAddrFromAddrPort(serverAddr))
	testkit.Must(t, err)
	const want = "conntrack: file exists"
	if err := conntrack.add(ownAddr, serverAddr, clientAddr); !errors.Is(err, unix.EEXIST) || err.Error() != want {
		t.Errorf("open connection: got %v, want %s", err, want)
	}

	testkit.Must(t, c.SetLinger(0)) // a reset ends the connection at once
	testkit.Must(t, c.Close())
	if err := conntrack.add(ownAddr, serverAddr, clientAddr); err != nil {
		t.Errorf("ended connection: got %v, want no error", err)
	}
}
