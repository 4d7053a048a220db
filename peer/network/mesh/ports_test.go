package mesh_test

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/network/mesh"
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

func TestAddressesOfPorts(t *testing.T) {
	for _, tt := range []struct{ publishOn, engine, port, want string }{
		{"", "", "", "tcp :80, tcp :8080"},
		{"", "127.0.0.1", "", "tcp 127.0.0.1:8080, tcp :80"},
		{"", "::", "", "tcp :80, tcp6 [::]:8080"},
		{"", "127.0.0.1", "0.0.0.0", "tcp :80, tcp4 0.0.0.0:8080"},
		{"0.0.0.0", "127.0.0.1", "", "tcp :80, tcp :8080"},
		{"192.0.2.1", "127.0.0.1", "", "tcp 192.0.2.1:80, tcp 192.0.2.1:8080"},
	} {
		t.Run(fmt.Sprint(tt), func(t *testing.T) {
			asked := map[string]bool{}
			cfg := mesh.Config{File: filepath.Join(t.TempDir(), "addresses.json"), Log: testLog(t)}
			cfg.PublishOn, _ = netip.ParseAddr(tt.publishOn)
			cfg.DefaultHostIP, _ = netip.ParseAddr(tt.engine)
			cfg.Listen = func(network, address string) (net.Listener, error) {
				asked[network+" "+address] = true
				return nil, errors.ErrUnsupported
			}

			m := mesh.Open(cfg)
			web := service("shop", "web", nil)
			web.Ingress = []api.Port{{Published: 8080, HostIP: tt.port}}
			m.SetDomainPorts(map[int]string{80: web.Job})
			m.Update(map[string]*api.NamedService{web.Job: &web}, nil, mesh.Roster{})
			m.Closed(nil) // applies the update
			if got := strings.Join(slices.Sorted(maps.Keys(asked)), ", "); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
