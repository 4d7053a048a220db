package mesh_test

import (
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// TestClosed asks for a port that the node has itself, one that is free, and one that another program has.
func TestClosed(t *testing.T) {
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), "")
	n.Set(nil, []string{"shop"})
	n.prepare("shop") // until the gateway is open, a port that is in use may be one that it has kept
	other := testkit.Listen(t)
	taken := other.Addr().(*net.TCPAddr).Port
	ports := []api.Port{{Published: testkit.FreePort(t)}, {Published: taken}, {Published: testkit.FreePort(t)}}
	web := service("shop", "web", nil)
	for what, known := range map[string]int{"before the node knows the job": 1, "when it knows the job": 2} {
		web.Ingress = ports[:known]
		n.Set([]api.NamedService{web}, nil)
		got := n.Closed(ports)
		if !slices.Equal(slices.Collect(maps.Keys(got)), []int{taken}) || !strings.Contains(got[taken], "another program") {
			t.Errorf("%s: got %v, want that another program has port %d", what, got, taken)
		}
		if !strings.Contains(got[taken], "or by another orch node on the same host") {
			t.Errorf("%s: got %q, want another node named as a possible holder", what, got[taken])
		}
	}
	testkit.Must(t, other.Close())
	if got := n.Closed(ports); len(got) > 0 {
		t.Errorf("when the program has ended: got %v, want no port", got)
	}
}
