package bidding

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A Found is a named volume with data that an earlier cluster has left on a bidder's engine, and of which the table has no record.
//
// A move leaves old data behind, so several engines can have such a volume, and only a person knows which is the right one. A slot that
// needs it goes to the engine with its data only if no other one has data or a replica. Otherwise it waits.
type Found struct {
	Volume  string `json:"volume"`
	Engine  string `json:"engine"`
	Replica bool   `json:"copy,omitempty"` // the engine has only a replica, whose history would end if a task started with it
	// Changed is when the data last changed, or zero if that is not known.
	Changed time.Time `json:"changed,omitzero"`
}

// Age returns a clause that says when the data last changed, or "".
func (f Found) Age() string {
	if f.Changed.IsZero() {
		return ""
	}
	return " (as of " + f.Changed.UTC().Format(time.RFC3339) + ")"
}

// NewestFirst orders the findings of one volume from newest to oldest. Replicas always come last: their time is the snapshot time, which
// is later than the last write to the data that they were copied from.
func NewestFirst(a, b Found) int {
	switch {
	case a.Replica == b.Replica:
		return b.Changed.Compare(a.Changed)
	case a.Replica:
		return 1
	}
	return -1
}

// foundRetry is the pause before a slot that waits for a person's choice is offered again.
const foundRetry = 5 * time.Second

// The reasons for which a found volume keeps a slot from a node. The facts are its name and, but for the last, its age.
const (
	foundAmongOthers = "is one of several nodes with data in volume %s from a previous cluster%s; " +
		"to choose a node, run: orch volume create %[1]s --node NODE"
	foundReplica = "has only a copy of volume %s from a previous cluster%s; " +
		"to start from the copy and discard its snapshots, run for that node: orch volume create %[1]s --node NODE"
	foundElsewhere = "lacks volume %s, which another node has from a previous cluster; " +
		"to start here without that data, run: orch volume create %[1]s --node NODE"
)

// barByFound bars each open slot that needs a found volume from the nodes that are not known to have the right data.
func (a *Auction) barByFound() {
	finders := slices.DeleteFunc(slices.Clone(a.order), func(b *bidder) bool { return len(b.bid.Found) == 0 })
	if len(finders) == 0 {
		return
	}

	slices.SortStableFunc(finders, func(x, y *bidder) int { return NewestFirst(x.bid.Found[0], y.bid.Found[0]) })
	for _, slot := range a.open {
		s := a.slots[slot]
		names := a.lot.Call.Job.BindingVolumes(slot)
		var found []Found
		for _, b := range finders {
			found = append(found, b.foundOf(names)...)
		}
		if len(found) == 0 {
			continue
		}

		engine := onlyEngine(found)
		for _, b := range slices.Concat(finders, a.order) { // users read the first reasons
			if why := b.refuseByFound(names, found[0].Volume, engine); why != nil && !slices.Contains(s.Barred, b.ID) {
				s.Barred = append(s.Barred, b.ID)
				s.refuse(b.ID, why)
			}
		}
	}
}

// foundOf returns those of the named volumes that b has found.
func (b *bidder) foundOf(names []string) []Found {
	return slices.DeleteFunc(slices.Clone(b.bid.Found), func(f Found) bool { return !slices.Contains(names, f.Volume) })
}

// onlyEngine returns the single engine that has all the found volumes. It returns "" if there are several engines or any replica, since
// only a person can then choose the right data.
func onlyEngine(found []Found) string {
	if slices.ContainsFunc(found, func(f Found) bool { return f.Replica || f.Engine != found[0].Engine }) {
		return ""
	}
	return found[0].Engine
}

// refuseByFound returns why b must not get a slot that needs the named volumes, or nil. First names a volume that some bidder has found,
// and engine is the result of onlyEngine.
func (b *bidder) refuseByFound(names []string, first, engine string) *api.Refusal {
	own := b.foundOf(names)
	at := slices.IndexFunc(own, func(f Found) bool { return f.Replica })
	switch {
	case len(own) == 0:
		return refuseFor(foundRetry, CodeDataFound, foundElsewhere, first)
	case own[0].Engine == engine:
		return nil
	case at >= 0:
		return refuseFor(foundRetry, CodeDataFound, foundReplica, own[at].Volume, own[at].Age())
	}
	return refuseFor(foundRetry, CodeDataFound, foundAmongOthers, own[0].Volume, own[0].Age())
}
