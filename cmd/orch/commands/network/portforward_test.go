package network

import (
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestParsePortPairs(t *testing.T) {
	got, err := parsePortPairs([]string{"5432", "8080:80", ":9090", "0:9090", "53/tcp"})
	if want := []portPair{{5432, 5432}, {8080, 80}, {0, 9090}, {0, 9090}, {53, 53}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	for args, want := range map[string]string{
		"0": "1 to 65535", "65536": "1 to 65535", "80:": "1 to 65535", "http": "1 to 65535", "-1:80": "1 to 65535", ":": "1 to 65535",
		"53/udp": "only TCP", "127.0.0.1:80:80": "--address", "80 80:81": "given twice",
	} {
		if _, err := parsePortPairs(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

func TestListenLocally(t *testing.T) {
	if _, err := parseLocalAddresses([]string{"example.org"}); err == nil {
		t.Error("a host name is taken for an address")
	}
	addresses, err := parseLocalAddresses([]string{"localhost"})
	testkit.Must(t, err)
	ports, err := listenLocally(addresses, []portPair{{0, 80}})
	testkit.Must(t, err)
	taken := ports[0].Addr().(*net.TCPAddr).AddrPort().Port()
	for _, p := range ports {
		defer p.Close()
		if at := p.Addr().(*net.TCPAddr).AddrPort(); !at.Addr().IsLoopback() || at.Port() != taken {
			t.Errorf("it listens on %s, want port %d of loopback", at, taken)
		}
	}
	if _, err := listenLocally(addresses, []portPair{{taken, 80}}); !strings.Contains(exit.Hint(err), "use :80") {
		t.Errorf("a port that is taken: %v, want a hint to take a free one", err)
	}
}
