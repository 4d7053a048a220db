package rest

import (
	"reflect"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// Two targets with the same labels would write to the same series.
func TestTargetsOfNodesWithOneName(t *testing.T) {
	nodes := []api.Node{{ID: "12D3KooWAAAAaaaa", Name: "a"}, {ID: "12D3KooWBBBBbbbb", Name: "b"}, {ID: "12D3KooWCCCCcccc", Name: "b"}}
	var got []string
	for _, target := range targetsAt("proxy.example:8443", "c1", nodes) {
		l := target.Labels
		got = append(got, target.Targets[0]+l["__metrics_path__"]+" "+l["instance"]+" "+l["node"])
	}
	want := []string{
		"proxy.example:8443/v1/metrics/cluster cluster ",
		"proxy.example:8443/v1/metrics/nodes/12D3KooWAAAAaaaa a a",
		"proxy.example:8443/v1/metrics/nodes/12D3KooWBBBBbbbb b/" + nodes[1].ID.Short() + " b",
		"proxy.example:8443/v1/metrics/nodes/12D3KooWCCCCcccc b/" + nodes[2].ID.Short() + " b",
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
