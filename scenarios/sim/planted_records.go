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

// This file has planted bugs that change the records that a node writes (Bug.Written). Each function may be called twice for one
// record, and must then return the same.

// written returns what the agent writes instead of r.
func (a *agent) written(r gossip.Record) gossip.Record {
	if a.sim.bug.Written == nil {
		return r
	}
	old, _ := a.table.Get(r.Key)
	return a.sim.bug.Written(r, old)
}

func isJob(r gossip.Record) bool { return strings.HasPrefix(r.Key, "j/") }

// byClock is a planted bug that takes the version of a record from the writer's clock.
func byClock(r, _ gossip.Record) gossip.Record {
	r.Stamp.Minor = uint64(r.Time)*1000 + r.Stamp.Minor%1000 // several fit in a millisecond
	return r
}

// byNode is a planted bug: stamps name the node, but not the boot of its agent.
func byNode(r, _ gossip.Record) gossip.Record {
	r.Stamp.Writer, _, _ = strings.Cut(r.Stamp.Writer, ".")
	return r
}

// sameIncarnation is a planted bug: it numbers the incarnations of a job by those that the table knows, not by time.
func sameIncarnation(r, old gossip.Record) gossip.Record {
	if isJob(r) && !r.Removed && r.Stamp.Minor == 1 {
		r.Stamp.Major = old.Stamp.Major + 1
	}
	return r
}

// plainRemoval is a planted bug: the tombstone of a job is ordered like any other version, and so does not always win.
func plainRemoval(r, _ gossip.Record) gossip.Record {
	if isJob(r) {
		r.Stamp.Mid = ""
	}
	return r
}

// hashOfGeneration is a planted bug: a task counts as current only if it has the job's generation, whatever its template is.
func hashOfGeneration(r, _ gossip.Record) gossip.Record {
	var j record.Job
	if !isJob(r) || json.Unmarshal(r.Value, &j) != nil {
		return r
	}
	j.Hash = fmt.Sprint(r.Stamp.Minor)
	r.Value, _ = json.Marshal(j) // it was JSON before
	return r
}

// completeAsRan is a planted bug: a complete task keeps the epoch in which it ran, and does not get the highest one.
func completeAsRan(r, _ gossip.Record) gossip.Record {
	var a record.Assignment
	if strings.HasPrefix(r.Key, "a/") && r.Stamp.Major == bidding.MaxEpoch &&
		json.Unmarshal(r.Value, &a) == nil && a.State == api.Complete {
		r.Stamp.Major = a.RanEpoch
	}
	return r
}

// inPlace is a planted bug: a new specification of a batch job becomes a new version of the same incarnation.
func inPlace(r, old gossip.Record) gossip.Record {
	replaces := r.Stamp.Minor == 1 && old.Key != "" && !old.Removed
	if replaces && isJob(r) && batch(strings.TrimPrefix(r.Key, "j/")) {
		r.Stamp.Major, r.Stamp.Minor = old.Stamp.Major, old.Stamp.Minor+1
	}
	return r
}
