package index

import "github.com/exitae337/orchestergo/peer/core/record"

// HasWorked reports whether any slot of the job is recorded as having had a working task. See [record.Assignment.NeverWorked].
func (x *Index) HasWorked(job *record.Job) bool {
	for key, task := range x.Slots.Get(job.Spec.Name) {
		if key.Incarnation == job.Incarnation() && !task.NeverWorked {
			return true
		}
	}
	return false
}
