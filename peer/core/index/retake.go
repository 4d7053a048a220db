package index

import "github.com/exitae337/orchestergo/peer/core/record"

// noteDisplaced remembers the record of a task that runs on this node, if next takes its place. It does not if next names that task as
// the earlier copy: then the slot is moved on purpose.
func (x *Index) noteDisplaced(old, next *record.Assignment) {
	switch {
	case next.Involves(x.self):
		delete(x.Displaced, next.Key)
	case old != nil && old.Owner() == x.self && old.Good():
		x.Displaced[next.Key] = old
	}
}
