package volumes

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A node can fail at something about a volume while its tasks and copies go on: it cannot note what the copies have, or cannot make a
// copy of what tasks have left. It says so in the record of its volume, so that every node can tell users.

// NoteFault notes what this node keeps failing to do with a volume. An empty text says that it has succeeded.
func (m *Manager) NoteFault(volume, text string, now time.Time) {
	own := m.index.Volume(record.VolumeKey{Name: volume, Engine: m.engine})
	if text = reason.Cut(text, maxCarried); own == nil || own.Removed || own.Fault == text {
		return
	}
	if !m.awaitsDemotion(volume) && !m.holds(m.host.World(now), []string{volume}) { // other nodes may be writing the record
		return
	}
	next := *own
	next.Fault, next.Stamp = text, m.writer.Next(own.Stamp)
	m.host.Put(next.Record, now)
}
