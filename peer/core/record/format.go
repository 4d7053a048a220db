package record

import "github.com/exitae337/orchestergo/api"

// Format is the newest format of a job's record that this release reads. Every node gossips
// its own. A node that cannot read a record must not act on it at all, so it is neither asked
// to coordinate the job nor for bids.
const Format = api.FormatThree

// SetFormat sets the format that the record needs. The specification before this one counts
// too: tasks may still run by it, or be started by it again.
func (j *Job) SetFormat() {
	j.Format = j.Spec.Format()
	if j.Previous != nil {
		j.Format = max(j.Format, j.Previous.Format())
	}
}
