package world_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A database on a file server was removed and created again, and the container of the old one may live on.
func TestOnlyTheNodeThatMayStillWriteTakesTheSlot(t *testing.T) {
	for name, tt := range map[string]struct {
		partition string
		home      string // the record of the slot's home
		waits     bool
	}{
		"it may still write":   {"freeze", `{"node":"b","name":"b","sources":["data"]}`, true},
		"its container ended":  {"freeze", `{}`, false},
		"the job replaces":     {"replace", `{"node":"b","name":"b","sources":["data"]}`, false},
		"it wrote elsewhere":   {"freeze", `{"node":"b","name":"b","sources":["logs"]}`, false},
		"the node was removed": {"freeze", `{"node":"gone","name":"c","sources":["data"]}`, false},
	} {
		v := nodetest.NewVolumeNode(t)
		spec := v.Table.Job("db").Spec
		spec.OnPartition, spec.Volumes = tt.partition, []api.Volume{nodetest.CIFS("10.0.0.1", "x")}
		r, err := nodetest.NextRecord(v.Core, change.Replace(spec, api.WriteOptions{}), v.Now)
		if err != nil {
			t.Fatal(err)
		}
		v.JobRecord = *r
		v.Take(*r, gossip.Record{Key: "h/db/0", Value: []byte(tt.home),
			Stamp: gossip.Stamp{Mid: "0000000000000007.00000000000001", Minor: 1, Writer: "b.b1"}})
		refusal := v.Award(1)
		if (refusal != nil) != tt.waits || refusal != nil && (refusal.Code != bidding.CodeDataElsewhere ||
			!strings.Contains(refusal.Reason, "b may still be running a task of the removed job")) {
			t.Errorf("%s: node a answers with %+v, want a refusal: %v", name, refusal, tt.waits)
		}
		if !tt.waits {
			continue
		}
		recs, err := v.Volumes.Move(v.Key, api.Node{ID: "a", Name: "a"}, v.Now)
		if err != nil {
			t.Fatal(err)
		}
		v.Take(recs...)
		if refusal := v.Award(2); refusal != nil {
			t.Errorf("after orch move, node a answers with %+v", refusal)
		}
	}
}

// Nodes of the second release call every driver but Docker's own one of the network. Its tasks stay where they run.
func TestADriverOfTheNodeHoldsItsTask(t *testing.T) {
	v := nodetest.NewVolumeNode(t)
	spec := v.Table.Job("db").Spec
	spec.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data", Driver: "local-persist"}}
	r, err := nodetest.NextRecord(v.Core, change.Replace(spec, api.WriteOptions{}), v.Now)
	if err != nil {
		t.Fatal(err)
	}
	v.JobRecord = *r
	v.Take(*r, gossip.Record{Key: "v/data/" + nodetest.OwnEngine, Value: []byte(`{"node":"a","name":"a","shared":true,"made":7}`),
		Stamp: gossip.Stamp{Major: 5, Minor: 1, Writer: "a.b0"}},
		gossip.Record{Key: "v/data/engineOfB", Value: []byte(`{"node":"b","name":"b","shared":true,"made":9}`),
			Stamp: gossip.Stamp{Major: 9, Minor: 1, Writer: "b.b2"}})
	a := &record.Assignment{State: api.Running, Hash: v.Table.Job("db").Hash,
		Key: v.Key, Stamp: gossip.Stamp{Major: 1, Mid: "b", Minor: 1, Writer: "b.b2"}}
	ran, err := a.Record(v.Now)
	if err != nil {
		t.Fatal(err)
	}
	v.Take(ran)
	if refusal := v.Award(2); refusal == nil || refusal.Code != bidding.CodeDataElsewhere ||
		!strings.Contains(refusal.Reason, "b has volume data") {
		t.Errorf("node a, which has another volume of that name, answers with %+v, want %s", refusal, bidding.CodeDataElsewhere)
	}
}
