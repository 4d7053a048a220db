package alerts

import (
	"github.com/exitae337/orchestergo/peer/core/world"
)

// NoMemoryLimit returns the condition of a node whose engine drops limits of memory: the jobs that have one, and run there. Without
// such a job nothing is wrong.
func NoMemoryLimit(w *world.World) []Condition {
	var jobs []string
	for name, j := range w.Index.Jobs {
		hasLimit := j.Spec.Driver == "docker" && j.Spec.Limits.Memory > 0
		if hasLimit && runsHere(w, name) {
			jobs = append(jobs, name)
		}
	}
	if len(jobs) == 0 {
		return nil
	}
	return []Condition{{Fact: UnlimitedMemory{inWords(jobs)}}}
}

// runsHere reports whether this node starts or runs a task of the named job.
func runsHere(w *world.World, job string) bool {
	for _, a := range w.Index.Slots[job] {
		if a.Owner() == w.Self && !a.State.Final() {
			return true
		}
	}
	return false
}
