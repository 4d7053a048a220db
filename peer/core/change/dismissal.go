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
	d := &record.Dismissal{Key: k, Event: event, Stamp: e.Writer.First(record.NextIncarnation(max(event, 0), e.Index.Dismissals[k]))}
	return d.Record(now)
}
