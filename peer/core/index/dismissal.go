package index

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// IsDismissed reports whether a user has dismissed the alert about that event. The event of the alert about an only relay is the latest
// join of a member, which goes back when that member is forgotten.
func (x *Index) IsDismissed(k record.DismissalKey, event int64) bool {
	d := x.Dismissals[k]
	if d == nil || d.Removed {
		return false
	}
	return d.Event == event || k.Kind == api.AlertOnlyRelay && d.Event > event
}
