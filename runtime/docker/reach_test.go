package docker_test

import (
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker"
)

// TestReach looks for the port 80 of a container with the address 172.17.0.5, on engines that are
// elsewhere or have networks of their own.
func TestReach(t *testing.T) {
	const (
		noNetwork = "this node cannot reach the networks of its docker engine; publish port 80 with -p, or use --health-cmd"
		noHost    = "the docker engine does not share this node's host network; use --health-cmd"
	)
	published := []api.Port{{Target: 80, Published: 53, Protocol: "udp"}, {Target: 81, Published: 8081}, {Target: 80, Published: 8080}}
	onAddress := []api.Port{{Target: 80, Published: 8080, HostIP: "10.0.0.9"}}
	onLoopback := []api.Port{{Target: 80, Published: 8080, HostIP: "127.0.0.2"}}
	for _, tt := range []struct {
		what           string
		host           string
		rootless, here bool
		gateway, mode  string
		ports          []api.Port
		want           string
	}{
		{"on this machine", "localhost", false, true, "172.17.0.1", "default", published, "172.17.0.5:80"},
		{"rootless", "localhost", true, true, "172.17.0.1", "default", published, "localhost:8080"},
		{"rootless, on one address", "localhost", true, true, "172.17.0.1", "default", onAddress, "10.0.0.9:8080"},
		{"rootless, not published", "localhost", true, true, "172.17.0.1", "default", published[:2], noNetwork},
		{"in a virtual machine", "localhost", false, true, "172.18.0.1", "default", published, "localhost:8080"},
		{"another machine's socket", "", false, false, "172.17.0.1", "default", published, noNetwork},
		{"another machine's socket, on one address", "", false, false, "172.17.0.1", "default", onAddress, "10.0.0.9:8080"},
		{"a virtual machine that forwards ports", "localhost", false, false, "172.17.0.1", "default", published, "localhost:8080"},
		{"remote, on loopback", "10.0.0.7", false, false, "172.17.0.1", "default", onLoopback, noNetwork},
		{"on loopback", "localhost", true, true, "172.17.0.1", "default", onLoopback, "127.0.0.2:8080"},
		{"remote", "10.0.0.7", false, false, "172.17.0.1", "default", published, "10.0.0.7:8080"},
		{"host network", "localhost", false, true, "", "host", nil, "localhost:80"},
		{"host network, remote", "10.0.0.7", false, false, "", "host", nil, "10.0.0.7:80"},
		{"host network, rootless", "localhost", true, true, "", "host", nil, noHost},
		{"host network, another machine's socket", "", false, false, "", "host", nil, noHost},
	} {
		s := container.Summary{NetworkSettings: &container.NetworkSettingsSummary{
			Networks: map[string]*network.EndpointSettings{"bridge": {IPAddress: "172.17.0.5", Gateway: tt.gateway}},
		}}
		s.HostConfig.NetworkMode = tt.mode
		got, err := docker.Reach(tt.host, tt.rootless, tt.here, s, tt.ports, 80)
		if err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.what, got, tt.want)
		}
	}
}
