package change

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// SetIsolation returns the record that turns network isolation on or off. It returns a record even if the setting seems
// unchanged, because the write must win over any earlier write that this node has not seen yet.
func (e *Editor) SetIsolation(isolated bool, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	next := record.Isolation{Isolated: isolated}
	next.Stamp = e.Writer.FirstStamp(record.NextIncarnation(now.UnixMilli(), &e.Index.Isolation))
	rec, err := next.Record(now)
	return &rec, err
}

// RequestLog returns the record that replaces the request log settings.
func RequestLog(w *world.World, s api.RequestLogSettings, writer record.Writer) *record.RequestLog {
	return &record.RequestLog{RequestLogSettings: s, Stamp: writer.FirstStamp(record.NextIncarnation(w.Now.UnixMilli(), w.Index.RequestLog))}
}

// Dismiss returns the record that ends the alert about one past event.
func (e *Editor) Dismiss(key record.DismissalKey, event int64, now time.Time) (gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return gossip.Record{}, err
	}
	d := &record.Dismissal{Key: key, Event: event, Stamp: e.Writer.FirstStamp(record.NextIncarnation(max(event, 0), e.Index.Dismissals[key]))}
	return d.Record(now)
}
