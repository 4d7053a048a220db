package change

import (
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Dismiss returns the record that ends the alert about one past event.
func (e *Editor) Dismiss(k record.DismissalKey, event int64, now time.Time) (gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return gossip.Record{}, err
	}
	d := &record.Dismissal{Key: k, Event: event, Stamp: e.Writer.First(uint64(max(event, 0)))}
	if old := e.Index.Dismissals[k]; old != nil {
		d.Stamp.Major = max(d.Stamp.Major, old.Stamp.Major+1)
	}
	return d.Record(now)
}
