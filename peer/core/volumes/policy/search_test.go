package policy_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// In each case, only n1 allows host mounts, and n4 could not be searched.
func TestChooseData(t *testing.T) {
	type on = map[string]policy.Find
	type change = func(*world.World, *record.Job)
	aCopy := policy.Find{Copy: true}
	foreign := policy.Find{Foreign: true}
	prepared := policy.Find{Foreign: true, Empty: true}

	onlyN2 := func(_ *world.World, job *record.Job) { job.Spec.Constraints = []string{"node.name==n2"} }
	n2Down := func(w *world.World, _ *record.Job) { w.Node(nodetest.ID("n2")).Alive = false }
	oneEngine := func(w *world.World, _ *record.Job) { w.Node(nodetest.ID("n2")).Record.Engine = "engineofn1" }
	tiedToN2 := func(_ *world.World, job *record.Job) {
		job.Spec.Volumes = append(job.Spec.Volumes, api.NamedVolume("pgdata", "/pg"))
	}
	external := func(_ *world.World, job *record.Job) {
		job.Spec.Volumes = []api.Volume{{Type: "volume", Source: "uploads", Target: "/uploads", External: true}}
	}
	externalOnN2 := func(w *world.World, job *record.Job) {
		external(w, job)
		onlyN2(w, job)
	}
	token := func(request string) change {
		return func(_ *world.World, job *record.Job) {
			job.Keys = []record.UsedKey{{Key: record.ConfinementPrefix, Request: request}}
		}
	}

	for _, tt := range []struct {
		name   string
		finds  on
		change change
		want   api.DataEffect
		nodes  string
		why    reason.Code // if the task waits
	}{
		{"nothing", nil, nil, api.DataNew, "", ""},
		{"one volume", on{"n2": {}}, nil, api.DataFound, "n2", ""},
		{"an empty volume", on{"n2": {Empty: true}}, nil, api.DataNew, "", ""},
		{"network storage", on{"n1": {Foreign: true, Network: true}}, nil, api.DataNew, "", ""},
		{"a prepared volume", on{"n1": prepared}, nil, api.DataFound, "n1", ""},
		{"two prepared volumes", on{"n1": prepared, "n2": prepared}, nil, api.DataNew, "", ""},
		{"data and a prepared volume", on{"n1": prepared, "n2": {}}, nil, api.DataFound, "n2", ""},

		{"two volumes", on{"n1": {}, "n2": {}}, nil, api.DataUndecided, "", reason.SearchSeveral},
		{"a volume and a copy", on{"n1": {}, "n2": aCopy}, nil, api.DataUndecided, "", reason.SearchSeveral},
		{"only a copy", on{"n2": aCopy}, nil, api.DataUndecided, "", reason.SearchOnlyCopy},
		{"a constraint chooses", on{"n1": {}, "n2": {}}, onlyN2, api.DataFound, "n2", ""},
		{"a constraint leaves a copy", on{"n1": {}, "n2": aCopy}, onlyN2, api.DataUndecided, "", reason.SearchOnlyCopy},
		{"a constraint leaves nothing", on{"n1": {}}, onlyN2, api.DataUndecided, "", reason.SearchExcluded},
		{"a constraint leaves an empty volume", on{"n1": {}, "n2": {Empty: true}}, onlyN2, api.DataUndecided, "", reason.SearchExcluded},
		{"other data chooses", on{"n1": {}, "n2": {}}, tiedToN2, api.DataFound, "n2", ""},
		{"other data is elsewhere", on{"n1": {}}, tiedToN2, api.DataUndecided, "", reason.SearchTied},

		{"a missing external volume", nil, external, api.DataMissing, "", reason.SearchIncomplete},
		{"an external volume", on{"n2": {}}, external, api.DataFound, "n2", ""},
		{"an empty external volume", on{"n1": prepared, "n2": prepared}, external, api.DataNew, "", ""},
		{"an excluded external volume", on{"n1": {}}, externalOnN2, api.DataMissing, "", reason.SearchIncomplete},

		{"the node forbids it", on{"n2": foreign}, nil, api.DataDenied, "", reason.SearchNodeForbids},
		{"unknown permissions", on{"n2": foreign}, n2Down, api.DataFound, "n2", ""},
		{"one node of an engine allows it", on{"n1": foreign, "n2": foreign}, oneEngine, api.DataFound, "n1", ""},
		{"the token forbids it", on{"n1": {Restricted: true}}, token("ci"), api.DataDenied, "", reason.SearchTokenForbids},
		{"the token allows it", on{"n1": {Restricted: true}}, token("ci host-mounts"), api.DataFound, "n1", ""},
		{"the token needs no permission", on{"n1": {}}, token("ci"), api.DataFound, "n1", ""},
		{"another writer", on{"n2": {Writer: "old"}}, nil, api.DataAwaited, "", reason.FoundInUse},
		{"a failed inspection", on{"n2": {Fault: "timeout"}}, nil, api.DataAwaited, "", reason.SearchUnreadable},
	} {
		c := nodetest.NewWatched(t, 0)
		c.SetVolume("n2", "engineofn2", record.Volume{})
		w := c.World(c.Now)
		w.Node(nodetest.ID("n1")).Allow = []string{api.AllowHostMounts}
		job := nodetest.Job("app", 1)
		job.Spec.Volumes = []api.Volume{api.NamedVolume("uploads", "/uploads")}
		if tt.change != nil {
			tt.change(w, job)
		}

		var search policy.Search
		search.Add(nodetest.ID("n4"), nil, "timeout")
		for node, find := range tt.finds {
			find.Volume = "uploads"
			search.Add(nodetest.ID(node), []policy.Find{find}, "")
		}

		got := policy.ChooseData(w, job, job.Slot(0), &search)
		var nodes []string
		for _, id := range got.Nodes() {
			nodes = append(nodes, w.NameOf(id))
		}
		if got.Effect != tt.want || strings.Join(nodes, " ") != tt.nodes {
			t.Errorf("%s: got %q on %q, want %q on %q", tt.name, got.Effect, nodes, tt.want, tt.nodes)
		}
		if tt.why != "" && !got.Why.Is(tt.why) {
			t.Errorf("%s: got the reason %q, want %q", tt.name, got.Why, tt.why)
		}
	}
}
