package replicate

import (
	"maps"
	"runtime/debug"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// namesPerMessage is the most entries in one message to a node that accepts them in batches. Package gob keeps the buffer of its largest
// message for as long as the connection lasts.
var namesPerMessage = 4096

// namesMessage returns a function that builds, for a node that is in sync, the message with the entries of the last round. A node that
// has just connected, or speaks protocol version 0, gets all entries. The others get only the changes.
func (g *volumeGroup) namesMessage() func(*remote) message {
	var changes []map[string]dirsync.Entry
	for _, s := range g.sources {
		changes = append(changes, s.Changes())
	}
	return func(r *remote) (m message) {
		for i, s := range g.sources {
			if r.hasNames && r.version > 0 {
				m.Changes = append(m.Changes, r.ids[i].Names(changes[i]))
			} else {
				m.Names = append(m.Names, r.sendNames(i, s))
			}
		}
		r.hasNames = true
		return m
	}
}

// countNames returns the number of paths that all volumes of the group had in the last round.
func (g *volumeGroup) countNames() (names int) {
	for _, s := range g.sources {
		names += s.Len()
	}
	return names
}

// sendNames sends the entries of a volume in full batches, and returns the rest for the message that ends the delta. It stores a failure
// in r.err.
func (r *remote) sendNames(volume int, s *dirsync.Source) map[string]dirsync.Entry {
	names := map[string]dirsync.Entry{}
	s.Each(func(name string, e dirsync.Entry) {
		names[name] = e
		if r.version > 0 && len(names) == namesPerMessage {
			if r.err == nil {
				r.err = r.client.Send(message{Volume: volume, Part: r.ids[volume].Names(names)})
			}
			clear(names)
		}
	})
	return r.ids[volume].Names(names)
}

// nameBatches collects the entries that a primary has sent ahead of a snapshot, by the index of the volume.
type nameBatches map[int]map[string]dirsync.Entry

func (p nameBatches) add(volume int, names map[string]dirsync.Entry) {
	if p[volume] == nil {
		p[volume] = map[string]dirsync.Entry{}
	}
	maps.Copy(p[volume], names)
}

// complete merges the collected batches into names, which has the remaining entries of each volume, and empties p. It returns the number
// of entries that were collected.
func (p nameBatches) complete(names []map[string]dirsync.Entry) (moved int) {
	for volume, rest := range names {
		moved += len(p[volume])
		p.add(volume, rest)
		names[volume] = p[volume]
	}
	clear(p)
	return moved
}

// manyNames is the number of paths from which the start of a connection needs tens of megabytes.
const manyNames = 50_000

// releaseMemory returns free memory to the operating system after the start of a connection with many paths. That start needs several
// times as much as later updates, and the Go runtime would keep it for minutes.
func releaseMemory(names int) {
	if names >= manyNames {
		debug.FreeOSMemory()
	}
}
