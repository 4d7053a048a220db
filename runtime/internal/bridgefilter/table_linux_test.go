package bridgefilter

import (
	"net"
	"net/netip"
	"testing"

	"github.com/google/nftables"

	"github.com/exitae337/orchestergo/api/testkit"
)

// TestLargestTable has a network of its own for each address of a node. TestDockerIsolation in scenarios/tests/docker shows what the rules
// do.
func TestLargestTable(t *testing.T) {
	testkit.EnterNetwork(t)
	wantTables := func(when string, want int) {
		t.Helper()
		got, err := new(nftables.Conn).ListTables()
		if err != nil || len(got) != want {
			t.Fatalf("%s: got %d tables and %v, want %d", when, len(got), err, want)
		}
	}
	table := Table{Name: "orch-test", Gateway: make(net.HardwareAddr, 6), Subnets: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}
	testkit.Must(t, table.Probe())
	wantTables("after the probe", 0)

	for p := range Port(2048) {
		table.External = append(table.External, p)
		table.Groups = append(table.Groups, []Port{p})
	}
	testkit.Must(t, table.Write())
	table.Groups = table.Groups[:1]
	testkit.Must(t, table.Write())
	sets, err := new(nftables.Conn).GetSets(&nftables.Table{Name: table.Name, Family: nftables.TableFamilyBridge})
	if err != nil || len(sets) != 3 {
		t.Errorf("got %d sets and %v, want internal, external and one network", len(sets), err)
	}

	for range 2 {
		testkit.Must(t, Remove(table.Name))
		wantTables("after Remove", 0)
	}
}
