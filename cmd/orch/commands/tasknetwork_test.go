package commands_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

func TestWarnsOfNodeWithoutTaskNetwork(t *testing.T) {
	const cause = "the docker engine is rootless"
	sound := api.Node{ID: "a", Name: "n1", Status: api.NodeReady, Drivers: []string{"docker"}}
	lacking := api.Node{ID: "b", Name: "n2", Status: api.NodeReady, Drivers: []string{"docker"}, NoTaskNetwork: cause}

	for name, tt := range map[string]struct {
		flags  string
		nodes  []api.Node
		placed api.NodeID
		want   bool
	}{
		"placed there":      {"", []api.Node{sound, lacking}, lacking.ID, true},
		"placed elsewhere":  {"", []api.Node{sound, lacking}, sound.ID, false},
		"the only node":     {"", []api.Node{lacking}, "", true},
		"constrained to it": {"--constraint node.hostname==n2", []api.Node{sound, lacking}, "", true},
		"host network":      {"--network host", []api.Node{lacking}, lacking.ID, false},
	} {
		f := clitest.ExampleCluster()
		f.NodeList = tt.nodes
		f.ServiceList = []api.NamedService{{Job: "site", Tasks: []api.ServiceTask{{Node: tt.placed}}}}

		result := clitest.Orch(f, strings.Fields("run -d --name site "+tt.flags+" nginx")...)
		result.Want(t, 0)
		if got := strings.Contains(result.Text(), cause); got != tt.want {
			t.Errorf("%s: got %s\nwant a warning: %v", name, result.Text(), tt.want)
		}
	}
}
