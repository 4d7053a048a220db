package sim

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// What the bugs change in the records that a node writes. Each function may be called twice for
// one record, and must then return the same.

// written returns what the agent writes instead of r.
func (a *agent) written(r gossip.Record) gossip.Record {
	if a.sim.bug.Written == nil {
		return r
	}
	old, _ := a.table.Get(r.Key)
	return a.sim.bug.Written(r, old)
}

func isJob(r gossip.Record) bool { return strings.HasPrefix(r.Key, "j/") }

// byClock takes the version of a record from the writer's clock.
func byClock(r, _ gossip.Record) gossip.Record {
	r.Stamp.Minor = uint64(r.Time)*1000 + r.Stamp.Minor%1000 // several fit in a millisecond
	return r
}

// byNode writes stamps that name the node, but not the run of its agent.
func byNode(r, _ gossip.Record) gossip.Record {
	r.Stamp.Writer, _, _ = strings.Cut(r.Stamp.Writer, ".")
	return r
}

// sameLife numbers the lives of a job by those that the table knows, not by time.
func sameLife(r, old gossip.Record) gossip.Record {
	if isJob(r) && !r.Removed && r.Stamp.Minor == 1 {
		r.Stamp.Major = old.Stamp.Major + 1
	}
	return r
}

// plainRemoval makes a removal a version like any other.
func plainRemoval(r, _ gossip.Record) gossip.Record {
	if isJob(r) {
		r.Stamp.Mid = ""
	}
	return r
}

// hashOfGeneration makes a task current only if it has the job's generation.
func hashOfGeneration(r, _ gossip.Record) gossip.Record {
	var j record.Job
	if !isJob(r) || json.Unmarshal(r.Value, &j) != nil {
		return r
	}
	j.Hash = fmt.Sprint(r.Stamp.Minor)
	r.Value, _ = json.Marshal(j) // it was JSON before
	return r
}

// completeAsRan leaves a complete task in the epoch in which it ran.
func completeAsRan(r, _ gossip.Record) gossip.Record {
	var a record.Assignment
	if strings.HasPrefix(r.Key, "a/") && r.Stamp.Major == bidding.MaxEpoch && json.Unmarshal(r.Value, &a) == nil && a.State == api.Complete {
		r.Stamp.Major = a.RanEpoch
	}
	return r
}

// inPlace writes a new specification of a batch job as a new version of the same life.
func inPlace(r, old gossip.Record) gossip.Record {
	if isJob(r) && batch(strings.TrimPrefix(r.Key, "j/")) && r.Stamp.Minor == 1 && old.Key != "" && !old.Removed {
		r.Stamp.Major, r.Stamp.Minor = old.Stamp.Major, old.Stamp.Minor+1
	}
	return r
}
