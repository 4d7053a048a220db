package record

import "github.com/exitae337/orchestergo/gossip"

// RemovedMid is the middle of the stamp of a removal. It sorts after the empty middle of every other write to that incarnation,
// so no write beside or after a removal undoes it.
const RemovedMid = "removed"

// A Writer names one boot of an agent in the stamps of its records. Two boots of a node never write the same stamp, even if one
// starts on an old image of the disk.
type Writer string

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
	old.Mid = RemovedMid
	return w.Next(old)
}

// Remove returns the version of v that removes it.
func (w Writer) Remove(v *Volume) *Volume {
	next := *v
	next.Removed, next.Stamp = true, w.Last(v.Stamp)
	return &next
}

// Withdraw is Remove for a volume that orch has made in vain, and that no person has named.
func (w Writer) Withdraw(v *Volume) *Volume {
	next := w.Remove(v)
	next.Unfinished = true
	return next
}

// Deleted returns the version of a copy that says that its engine has deleted it.
func (w Writer) Deleted(v *Volume) *Volume {
	next := w.Remove(v)
	next.Incarnation = 0
	return next
}
