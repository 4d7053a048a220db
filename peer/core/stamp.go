package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// removedMid is the middle of the stamp of a removal. It sorts after the empty middle of every other write to that incarnation,
// so no write beside or after a removal undoes it.
const removedMid = "removed"

// A Writer names one boot of an agent in the stamps of its records. Two boots of a node never write the same stamp, even if one
// starts on an old image of the disk.
type Writer string

// NewWriter returns the writer of a boot of a node.
func NewWriter(node api.NodeID, boot string) Writer { return Writer(string(node) + "." + boot) }

// First returns the stamp of the first version of an incarnation.
func (w Writer) First(incarnation uint64) gossip.Stamp {
	return gossip.Stamp{Major: incarnation, Minor: 1, Writer: string(w)}
}

// Next returns the stamp of the version that follows old.
func (w Writer) Next(old gossip.Stamp) gossip.Stamp {
	old.Minor, old.Writer = old.Minor+1, string(w)
	return old
}

// Last returns the stamp of the removal that follows old.
func (w Writer) Last(old gossip.Stamp) gossip.Stamp {
	old.Mid = removedMid
	return w.Next(old)
}

// removalOf returns the version of v that removes it.
func (w Writer) removalOf(v *VolumeCopy) *VolumeCopy {
	next := *v
	next.Removed, next.Stamp = true, w.Last(v.Stamp)
	return &next
}

// withdrawalOf is removalOf for a volume that orch has made in vain, and that no person has named.
func (w Writer) withdrawalOf(v *VolumeCopy) *VolumeCopy {
	next := w.removalOf(v)
	next.Unfinished = true
	return next
}

// deleted returns the version of a copy that says that its engine has deleted it.
func (w Writer) deleted(v *VolumeCopy) *VolumeCopy {
	next := w.removalOf(v)
	next.Made = 0
	return next
}
