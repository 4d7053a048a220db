package policy_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

func TestGate(t *testing.T) {
	type on = map[string]record.Volume
	name := []string{"pgdata"}
	volumeCopy := record.Volume{Copy: true, Priority: record.PriorityGivenUp}
	for _, tt := range []struct {
		on   on
		seen policy.EngineFindings
		want policy.DataState
	}{
		{want: policy.DataNew},
		{on: on{"n2": {}}, want: policy.DataNewest},
		{on: on{"n1": {OnNetworkStorage: true}}, want: policy.DataNewest},
		{on: on{"n2": {MayBeEmpty: true}}, want: policy.DataAccepted},
		{on: on{"n1": {Priority: 1}, "n2": {}}, want: policy.DataElsewhere},
		{on: on{"n2": volumeCopy}, want: policy.DataElsewhere},
		{on: on{"n2": {Priority: record.PriorityGivenUp}}, want: policy.DataOld},
		{on: on{"n2": {Filling: record.Filling{WaitingJobs: []string{"pg"}, FillerJob: "gone"}}}, want: policy.DataUnfilled},
		{on: on{"n2": {}}, seen: policy.EngineFindings{Empty: name}, want: policy.DataUnfilled},
		{on: on{"n2": {}}, seen: policy.EngineFindings{Lost: name}, want: policy.DataLost},
		{seen: policy.EngineFindings{Unknown: name}, want: policy.DataUnknown},
		{seen: policy.EngineFindings{Writers: map[string]string{"pgdata": "old"}}, want: policy.DataForeign},
	} {
		c := nodetest.NewWatched(t, 0)
		for node, v := range tt.on {
			c.SetVolume(node, "engineof"+node, v)
		}
		j := &record.Job{Spec: api.Job{Name: "pg", Scratch: []string{"/cache"}, Volumes: []api.Volume{
			{Type: "volume", Source: "pgdata", Target: "/data"}, {Type: "volume", Source: "cache", Target: "/cache"},
		}}}
		got := policy.Gate(c.World(c.Now), j, j.Slot(0), nodetest.ID("n2"), tt.seen)
		passes := slices.Contains([]policy.DataState{policy.DataNew, policy.DataNewest, policy.DataAccepted}, tt.want)
		if len(got) != 1 || got[0].State != tt.want || (got.FirstBlocking() == nil) != passes {
			t.Errorf("got %v, want one verdict %q that passes: %t", got, tt.want, passes)
		}
	}
}

// A service whose directory has moved is deployed again without x-orch-copies, on the machine where it began.
func TestEmptiedDirectoryIsNotMounted(t *testing.T) {
	c := nodetest.NewPrimary(t, 0, nil)
	r, _ := c.Replica.Get("v/data/engineofn1")
	r.Stamp.Minor, r.Stamp.Writer = 99, "other"
	r.Value = []byte(`{"node":"` + string(nodetest.ID("n1")) +
		`","chosen":-1,"copy":true,"driver":"local","options":{"type":"none","o":"bind","device":"/srv/photos"}}`)
	c.Take(r)
	for source, refused := range map[string]bool{"/srv/photos": true, "/srv/photos/2026": true, "/srv/photos-old": false} {
		j := &record.Job{Spec: api.Job{Volumes: []api.Volume{{Type: "bind", Source: source, Target: "/data"}}}}
		if got := policy.Gate(c.World(c.Now), j, j.Slot(0), nodetest.ID("n1"), policy.EngineFindings{}).FirstBlocking(); (got != nil) != refused {
			t.Errorf("%s: got %v, want a refusal: %t", source, got, refused)
		}
	}
}
