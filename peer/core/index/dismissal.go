package index

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// applyDismissal takes in the record of a dismissal, and reports whether it is newer than the one before. One that cannot be read
// dismisses nothing.
func (x *Index) applyDismissal(r gossip.Record) (changed bool, err error) {
	d, err := record.DecodeDismissal(r)
	if err != nil {
		return false, err
	}
	if old := x.Dismissals[d.Key]; old != nil && old.Stamp.Compare(d.Stamp) >= 0 {
		return false, nil
	}
	Own(x.Owned, &x.Dismissals)[d.Key] = d
	return true, nil
}

// IsDismissed reports whether a user has dismissed the alert about that event. The event of the alert about an only relay is the latest
// join of a member, which goes back when that member is forgotten.
func (x *Index) IsDismissed(k record.DismissalKey, event int64) bool {
	d := x.Dismissals[k]
	if d == nil || d.Removed {
		return false
	}
	return d.Event == event || k.Kind == api.AlertOnlyRelay && d.Event > event
}
