package agent

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/gossip/discover"
)

func TestTellFound(t *testing.T) {
	var nodes []discover.Found
	for i := range 20 {
		nodes = append(nodes, discover.Found{Name: fmt.Sprintf("n%d", i),
			Addr: netip.MustParseAddrPort(fmt.Sprintf("192.0.2.%d:7071", i)), Reached: i != 1})
	}
	var out strings.Builder
	if got := tellFound(output.ReportTo(&out), "p7nsv65s", nodes[:1]); len(got) != 1 || got[0] != "192.0.2.0:7071" {
		t.Errorf("one node: got %q", got)
	}
	if got := tellFound(output.ReportTo(&out), "p7nsv65s", nodes[:2]); len(got) != 2 {
		t.Errorf("two nodes: got %q", got)
	}
	want := `found 1 node of cluster p7nsv65s on the local network:
  192.0.2.0:7071  n0
found 2 nodes of cluster p7nsv65s on the local network, joining through any node that responds:
  192.0.2.0:7071  n0
  192.0.2.1:7071  n1  (unreachable from this host)
`
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", out.String(), want)
	}
	if got := tellFound(output.ReportTo(&out), "p7nsv65s", nodes); len(got) != 16 || got[15] != "192.0.2.15:7071" {
		t.Errorf("20 nodes: got %q, want the first 16, which is what a request may have", got)
	}
}
