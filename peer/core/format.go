package core

import "github.com/exitae337/orchestergo/api"

// Format is the newest format of a job's record that this release reads. Every node gossips
// its own. A node that cannot read a record must not act on it at all, so it is neither asked
// to coordinate the job nor for bids.
const Format = api.FormatThree

// setFormat sets the format that the record needs. The specification before this one counts
// too: tasks may still run by it, or be started by it again.
func (j *JobRecord) setFormat() {
	j.Format = j.Spec.Format()
	if j.Previous != nil {
		j.Format = max(j.Format, j.Previous.Format())
	}
}

// canRead reports whether the node reads records of that format. All nodes of a cluster read the first two.
func (n *Node) canRead(format int) bool { return format <= max(n.Reads, api.FormatTwo) }
