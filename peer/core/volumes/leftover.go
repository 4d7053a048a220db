package volumes

// This file keeps what a move has left on a node from becoming the current data without a user's choice.

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// withLeftoverBarred adds to the removals of one volume's records the record of the leftover that
// would take the primary's place. See [record.Volume.Superseded].
func (p *Planner) withLeftoverBarred(removals []*record.Volume) []*record.Volume {
	before := p.index.Volumes[removals[0].Key.Name]
	after := slices.DeleteFunc(slices.Clone(before), func(volume *record.Volume) bool {
		return slices.ContainsFunc(removals, func(removal *record.Volume) bool { return removal.Key == volume.Key })
	})

	successor := record.PrimaryOf(after)
	if successor == nil || !successor.TasksMovedAway() || record.LacksPrimary(after) {
		return removals
	}
	if successor == record.PrimaryOf(before) && !record.LacksPrimary(before) {
		return removals // in records that an earlier release has stored, tasks may use it again
	}

	next := *successor
	next.Superseded = true
	next.Stamp = p.writer.NextStamp(successor.Stamp)
	return append([]*record.Volume{&next}, removals...)
}

// ForgetArrivals records that a user accepts this node's volumes, although they lack the data of
// their last move. See [record.Volume.Arrival].
func (p *Planner) ForgetArrivals(names []string, now time.Time) {
	for _, name := range names {
		if volume := p.primaryOf(name); p.isLocal(volume) {
			next := *volume
			next.Arrival = 0
			next.Stamp = p.writer.NextStamp(volume.Stamp)
			p.host.Put(next.Record, now)
		}
	}
}
