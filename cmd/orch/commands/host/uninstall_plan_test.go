package host

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/machine"
)

// cluster returns the machines of members with these states, which are named a, b and so on.
func cluster(states ...api.NodeStatus) (all []machine.Facts) {
	var nodes []api.Node
	for i, s := range states {
		name := string(rune('a' + i))
		nodes = append(nodes, api.Node{ID: api.NodeID(name), Name: name, Status: s})
	}
	for _, n := range nodes {
		all = append(all, machine.Facts{Name: n.Name, Hostname: n.Name, OS: "linux", Unit: "unit", PID: 1, Cluster: "ours",
			Agent: &machine.Agent{Self: n, Nodes: nodes}})
	}
	return all
}

func TestCheckUninstall(t *testing.T) {
	for _, tt := range []struct {
		change func(*machine.Facts)
		want   string
	}{
		{func(*machine.Facts) {}, ""},
		{func(f *machine.Facts) { f.Cluster, f.PID, f.Agent = "", 0, nil }, ""},
		{func(f *machine.Facts) { f.PID, f.Agent = 0, nil }, "the agent is not running"},
		{func(f *machine.Facts) { f.Agent = nil }, "the agent is not responding"},
		{func(f *machine.Facts) { f.Cluster, f.Agent = "", nil }, "the agent is not responding"},
		{func(f *machine.Facts) { f.Unit, f.PID, f.Agent = "", 0, nil }, "its agent is not managed by systemd"},
		{func(f *machine.Facts) { *f = cluster(api.NodeReady, api.NodeStarting)[1] }, "node b is starting"},
		{func(f *machine.Facts) { f.Cluster = "other" }, "not in the same cluster as a"},
	} {
		all := cluster(api.NodeReady, api.NodeDraining)
		tt.change(&all[1])
		if got := checkUninstall(all).OrNil(); (got == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(got), tt.want) {
			t.Errorf("got %v, want %q", got, tt.want)
		}
	}
}

func TestEndingOf(t *testing.T) {
	for _, tt := range []struct {
		given []machine.Facts
		want  string // the beginning of the warning; "" if nobody is asked
	}{
		{[]machine.Facts{{Name: "bare"}}, ""},
		{cluster(api.NodeReady, api.NodeReady)[:1], ""},
		{cluster(api.NodeReady, api.NodeFailed, api.NodeDrained)[:1], ""},
		{cluster(api.NodeReady), "a is the last node of its cluster:"},
		{append([]machine.Facts{{Name: "bare"}}, cluster(api.NodeReady, api.NodeReady)...), "a, b are the last nodes of their cluster:"},
		{cluster(api.NodeReady, api.NodeFailed, api.NodeRestarting)[:1], "a is the last node of its cluster, apart from b, c,"},
	} {
		got := ""
		if e := endingOf(tt.given); e != nil {
			got = e.warning()
		}
		if (got == "") != (tt.want == "") || !strings.HasPrefix(got, tt.want) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

func TestRemark(t *testing.T) {
	listed := []api.VolumeCopy{{Name: "db", Used: true}, {Name: "moved"}, {Name: "kept", Origin: api.OriginManual, SetAside: true},
		{Name: "late", Used: true, SetAside: true}}
	for _, tt := range []struct {
		kind, name string
		ends       bool
		want       string
	}{
		{"volume", "db", true, " (the volume that tasks last used)"},
		{"volume", "db", false, ""},
		{"volume", "moved", true, " (not the volume that tasks last used)"},
		{"volume", "late", true, " (data that was set aside)"},
		{"volume", "kept", true, " (data that was set aside)"},
		{"volume", "unknown", true, ""},
		{"copy", "moved", true, ""},
	} {
		if got := (leftover{Kind: tt.kind, Name: tt.name}).remark(listed, tt.ends); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
