package rights

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// MayGrow returns a Forbidden error if next has a priority above 0 and asks for more room than was, the job so far. An admin has granted
// the priority for a job of that size, and with more the token who could stop the tasks of all other projects.
//
// The number of tasks and their size are limited each by itself, since new slots beside canaries get the size of the stable version.
func MayGrow(who api.Token, was, next *api.Job) error {
	var what string
	switch {
	case was.Priority <= 0 || next.Priority <= 0:
		return nil
	case next.Replicas > was.Replicas:
		what = "add tasks to"
	case !next.Resources.Fits(was.Resources):
		what = "raise the reservation of"
	case record.LifecycleOf(next).Global && mayReachMoreNodes(was, next):
		what = "add nodes to"
	default:
		return nil
	}
	return api.Errorf(api.Forbidden, "token %s cannot %s job %s, whose priority %d would stop tasks of other projects",
		who.Name, what, next.Name, next.Priority).WithHint("set the priority to 0, or ask an admin to make this change")
}

// mayReachMoreNodes reports whether the global job next may have tasks on nodes where was has none.
func mayReachMoreNodes(was, next *api.Job) bool {
	isDropped := func(constraint string) bool { return !slices.Contains(next.Constraints, constraint) }
	return !record.LifecycleOf(was).Global || slices.ContainsFunc(was.Constraints, isDropped)
}
