package core_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/change"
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
		v := newVault(t)
		spec := v.Job("db").Spec
		spec.OnPartition, spec.Volumes = tt.partition, []api.Volume{cifs("10.0.0.1", "x")}
		r, err := write(v.Core, change.Replace(spec, api.WriteOptions{Format: api.FormatThree}), v.now)
		if err != nil {
			t.Fatal(err)
		}
		v.job = *r
		v.take(*r, gossip.Record{Key: "h/db/0", Value: []byte(tt.home),
			Stamp: gossip.Stamp{Mid: "0000000000000007.00000000000001", Minor: 1, Writer: "b.b1"}})
		refusal := v.award(1)
		if (refusal != nil) != tt.waits || refusal != nil && (refusal.Code != bidding.CodeDataElsewhere ||
			!strings.Contains(refusal.Reason, "b may still run the task of the job that was removed")) {
			t.Errorf("%s: node a answers with %+v, want a refusal: %v", name, refusal, tt.waits)
		}
		if !tt.waits {
			continue
		}
		recs, err := v.Volumes().Move(v.slot, api.Node{ID: "a", Name: "a"}, v.now)
		if err != nil {
			t.Fatal(err)
		}
		v.take(recs...)
		if refusal := v.award(2); refusal != nil {
			t.Errorf("after orch move, node a answers with %+v", refusal)
		}
	}
}
