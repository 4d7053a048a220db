package rights

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// MayGrow returns a Forbidden error if an update asks for more capacity for a job with a positive priority. An admin granted the priority
// for the job's current size. By enlarging the job, the token could preempt the tasks of all other projects.
//
// The number of tasks and their size are limited separately, because slots added during a canary update get the size of the stable
// version.
func MayGrow(token api.Token, current, next *api.Job) error {
	var action string
	switch {
	case current.Priority <= 0 || next.Priority <= 0:
		return nil
	case next.Replicas > current.Replicas:
		action = "add tasks to"
	case !next.Resources.Fits(current.Resources):
		action = "raise the reservation of"
	case record.LifecycleOf(next).Global && mayReachMoreNodes(current, next):
		action = "add nodes to"
	default:
		return nil
	}

	return api.Errorf(api.Forbidden, "token %s cannot %s job %s, whose priority %d would stop tasks of other projects",
		token.Name, action, next.Name, next.Priority).WithHint("set the priority to 0, or ask an admin to make this change")
}

// mayReachMoreNodes reports whether an update that results in a global job could put tasks on additional nodes. That is possible if the
// job was not global before, or if a constraint is dropped.
func mayReachMoreNodes(current, next *api.Job) bool {
	isDropped := func(constraint string) bool { return !slices.Contains(next.Constraints, constraint) }
	return !record.LifecycleOf(current).Global || slices.ContainsFunc(current.Constraints, isDropped)
}
