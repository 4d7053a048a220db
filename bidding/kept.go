package bidding

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// KeptRoom is what a node withholds from a job, for waiting tasks of other jobs that need it more. It changes no score.
type KeptRoom []Kept

// Kept is the room for one waiting task.
type Kept struct {
	Task      string
	Why       string // why that task comes first, for people
	Resources api.Resources
	// ExceptFirst says that the first new instance of the job is needed as much as that task, and may take the room.
	ExceptFirst bool
}

// isLastResort reports whether c counts only if no other node takes a slot. Its node offers contested room since it knows of no other for
// the job, and may not have heard yet of room that has just become free. Existing volumes still come first.
func (a *Auction) isLastResort(c Curve) bool {
	return a.bidders[c.Node].bid.Contested && c.Volumes == 0
}

// against returns what is withheld from an instance that follows so many other new ones.
func (r KeptRoom) against(after int) KeptRoom {
	if after > 0 {
		return r
	}
	return slices.DeleteFunc(slices.Clone(r), func(k Kept) bool { return k.ExceptFirst })
}

// refusal returns nil if an instance that follows so many other new ones finds what it needs in free, beside the kept room.
func (r KeptRoom) refusal(need, free api.Resources, after int) *api.Refusal {
	for _, k := range r.against(after) {
		free = free.Sub(k.Resources).Max(api.Resources{})
		if !need.Fits(free) {
			return refuse(CodeRoomKept, RetryCapacity, "is reserving capacity for %s, %s", k.Task, k.Why)
		}
	}
	return nil
}
