package docker_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker"
)

// For the engine one port on two addresses is two ports, and 0.0.0.0 includes IPv6
// addresses. [api.Port.Collides] assumes the same.
func TestPublishOnAnAddress(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	if got, err := r.DefaultHostIP(t.Context()); err != nil || got.IsValid() {
		t.Errorf("the default address for ports is %s (%v), want none", got, err)
	}
	port := testkit.FreePort(t)
	start := func(job, ip string) error {
		spec := r.spec(job, "listen", "80")
		spec.Labels.Ports = []api.Port{{Target: 80, Published: port, Protocol: "tcp", Mode: "host", HostIP: ip}}
		c, err := r.Start(t.Context(), spec, nil)
		if err != nil {
			return err
		}
		in := r.inspect(t, c.ID)
		var got []string
		for _, b := range in.NetworkSettings.Ports["80/tcp"] {
			got = append(got, b.HostIP)
		}
		if !slices.Equal(got, []string{ip}) {
			t.Errorf("%s is bound to %v, want %s", job, got, ip)
		}
		return nil
	}
	for job, ip := range map[string]string{"one": "127.0.0.1", "two": "127.0.0.2"} {
		if err := start(job, ip); err != nil {
			t.Errorf("%s on %s: %v", job, ip, err)
		}
	}
	if err := start("all", "0.0.0.0"); !says(err, "is in use on this node") {
		t.Errorf("on all addresses beside them: %v, want that the port is in use", err)
	}
	const far = "203.0.113.9" // of no machine
	if err := start("far", far); err == nil ||
		!strings.HasSuffix(err.Error(), fmt.Sprintf("port %d cannot be published on %s: this node does not have that address", port, far)) {
		t.Errorf("on an address of no machine: %v", err)
	}
}

func TestStricterHostIP(t *testing.T) {
	for name, tt := range map[string]struct {
		ofNewNetworks, ofDefaultNetwork string
		isLocal                         bool
		want                            string
	}{
		"no setting":                    {"", "", true, ""},
		"all addresses":                 {"0.0.0.0", "0.0.0.0", true, ""},
		"all IPv6 addresses":            {"::", "", true, "::"},
		"one address":                   {"", "192.0.2.7", true, "192.0.2.7"},
		"two addresses":                 {"192.0.2.8", "192.0.2.7", true, "192.0.2.8"},
		"loopback wins":                 {"192.0.2.8", "127.0.0.1", true, "127.0.0.1"},
		"an address of a remote engine": {"192.0.2.7", "", false, ""},
		"loopback of a remote engine":   {"::ffff:127.0.0.1", "", false, "127.0.0.1"},
	} {
		want, _ := netip.ParseAddr(tt.want) // zero for ""
		if got := docker.StricterHostIP(tt.ofNewNetworks, tt.ofDefaultNetwork, tt.isLocal); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
