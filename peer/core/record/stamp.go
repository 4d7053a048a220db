package record

import (
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// RemovedMid is the Mid part of the stamp of a removal. It sorts after the Mid of every other write to that incarnation, so no
// concurrent or later write undoes a removal. A kind with a precedence combines it with that, see [SetPrecedence].
const RemovedMid = "removed"

// AutoWriter is put before the writer in the stamp of a job version that a node writes by itself, such as a rollback. It sorts
// before the id of every node, so that a version that a user writes at the same time has the greater stamp and wins.
const AutoWriter = "-"

// A Writer names one boot of an agent in the stamps of its records. Two boots of a node never write the same stamp, even if one
// starts on an old image of the disk.
type Writer string

// FirstStamp returns the stamp of the first version of an incarnation.
func (w Writer) FirstStamp(incarnation uint64) gossip.Stamp {
	return gossip.Stamp{Major: incarnation, Minor: 1, Writer: string(w)}
}

// NextStamp returns the stamp for the version after the given one.
func (w Writer) NextStamp(old gossip.Stamp) gossip.Stamp {
	next := old
	next.Minor++
	next.Writer = string(w)
	return next
}

// RemovalStamp returns the stamp for a tombstone that follows the given version.
func (w Writer) RemovalStamp(old gossip.Stamp) gossip.Stamp {
	old.Mid = RemovedMid
	return w.NextStamp(old)
}

// overruled exceeds the number of incarnations of a copy that a partitioned primary can create. Each needs a removal by a user and a
// round of replication, and a node that has been unreachable for long gets no new copy. Package volumes defines these times and tests the
// bound.
const overruled = 1000

// OverridingStamp raises a stamp so far that it wins over anything a partitioned node can write to the same record. That includes any number
// of new versions, a removal, and the incarnations that directly follow a removal.
func OverridingStamp(s gossip.Stamp) gossip.Stamp {
	s.Major += overruled
	return s
}

// WriterID returns the ID of the node that wrote the stamp.
func WriterID(s gossip.Stamp) api.NodeID {
	id, _, _ := strings.Cut(strings.TrimPrefix(s.Writer, AutoWriter), ".") // a writer is ID.BOOT
	return api.NodeID(id)
}

// Supersedes reports whether a record with the given stamp wins over the old record, which may be nil.
func Supersedes[V Pointer](s gossip.Stamp, old V) bool {
	var none V
	return old == none || s.Compare(*old.stamp()) > 0
}

// NextIncarnation returns the number for a new incarnation, which is normally its creation time in Unix ms. The number is raised if
// necessary to exceed the old record's, whose writer may have had a fast clock. The old record may be nil.
func NextIncarnation[V Pointer](createdAt int64, old V) uint64 {
	var none V
	if old == none {
		return uint64(createdAt)
	}
	return max(uint64(createdAt), old.stamp().Major+1)
}
