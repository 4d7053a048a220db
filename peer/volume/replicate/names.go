package replicate

import (
	"maps"
	"runtime/debug"

	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
)

// namesPerMessage is how many names a message has at most, for a node that takes them in parts. Package gob keeps the buffer of its
// largest message for as long as the connection lasts.
var namesPerMessage = 4096

// namesMessage returns what makes the message with the names of the last round, for each node that is joined. Only one that is new, or
// of version 0, gets all names.
func (l *volumeGroup) namesMessage() func(*remote) message {
	var changes []map[string]dirsync.Entry
	for _, s := range l.sources {
		changes = append(changes, s.Changes())
	}
	return func(r *remote) (m message) {
		for i, s := range l.sources {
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

// countNames returns how many names the volumes had in the last round.
func (l *volumeGroup) countNames() (names int) {
	for _, s := range l.sources {
		names += s.Len()
	}
	return names
}

// sendNames sends the names of a volume ahead, as far as they fill parts, and returns the rest. It leaves an error in r.err.
func (r *remote) sendNames(volume int, s *dirsync.Source) map[string]dirsync.Entry {
	names := map[string]dirsync.Entry{}
	s.Each(func(name string, e dirsync.Entry) {
		if names[name] = e; r.version > 0 && len(names) == namesPerMessage {
			if r.err == nil {
				r.err = r.client.Send(message{Volume: volume, Part: r.ids[volume].Names(names)})
			}
			clear(names)
		}
	})
	return r.ids[volume].Names(names)
}

// nameBatches has the names that have come ahead of a moment, by volume.
type nameBatches map[int]map[string]dirsync.Entry

func (p nameBatches) add(volume int, names map[string]dirsync.Entry) {
	if p[volume] == nil {
		p[volume] = map[string]dirsync.Entry{}
	}
	maps.Copy(p[volume], names)
}

// complete moves the parts into the names of a moment, and returns how many names they had.
func (p nameBatches) complete(names []map[string]dirsync.Entry) (moved int) {
	for volume, rest := range names {
		moved += len(p[volume])
		p.add(volume, rest)
		names[volume] = p[volume]
	}
	clear(p)
	return moved
}

// manyNames is from how many names on the start of a connection takes tens of megabytes.
const manyNames = 50_000

// releaseMemory gives back what the start of a connection has needed for so many names. That is several times what the updates need
// afterwards, and the runtime would keep it for minutes.
func releaseMemory(names int) {
	if names >= manyNames {
		debug.FreeOSMemory()
	}
}
