package change

import "github.com/exitae337/orchestergo/peer/core/record"

// awarder returns the Taker by which this node awards the tasks of a job.
func (e *Editor) awarder(after uint64) *record.Awarder {
	t := &record.Awarder{Node: e.Self, After: after}
	if m := e.Index.Members[e.Self]; m != nil {
		t.Joined = int64(m.Stamp.Major)
	}
	return t
}
