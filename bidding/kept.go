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

// isLastResort reports whether c should be used only if no other node takes a slot. Its node offers capacity that another service also
// needs, and may not know that capacity has just become free elsewhere. A node that has the job's volumes is never a last resort.
func (a *Auction) isLastResort(c Curve) bool {
	return a.bidders[c.Node].bid.Contested && c.Volumes == 0
}

// against returns the reservations that apply to a new instance. After is the number of new instances before it.
func (r KeptRoom) against(after int) KeptRoom {
	if after > 0 {
		return r
	}
	return slices.DeleteFunc(slices.Clone(r), func(k Kept) bool { return k.ExceptFirst })
}

// refusal returns nil if need fits into free once the reservations are subtracted. After is as in [KeptRoom.against].
func (r KeptRoom) refusal(need, free api.Resources, after int) *api.Refusal {
	for _, k := range r.against(after) {
		free = free.Sub(k.Resources).Max(api.Resources{})
		if !need.Fits(free) {
			return refuse(CodeRoomKept, RetryCapacity, "is reserving capacity for %s, %s", k.Task, k.Why)
		}
	}
	return nil
}
