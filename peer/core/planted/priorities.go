package planted

// The bugs of preemption, the memory in use, kept room and forecasts. The method of [Bug] with the same name describes each.
const (
	PreemptsEquals Bug = 810 + iota
	StartsBesideVictims
	IgnoresUse
	ForgetsSizes
	TrustsOldBids
	KeepsNoRoom
	ForeseesNoRivals
	AuctionsByName
	SharesNoBatchCapacity
	ReservesNoNode
	SkipsNoWaiter
	PreemptsLastTasks
	IgnoresFreedRoom
)

// IgnoresFreedRoom reports whether a slot waits out its backoff although capacity has become free.
func (b Bug) IgnoresFreedRoom() bool { return b == IgnoresFreedRoom }

// PreemptsLastTasks reports whether the last task of a service is as good a victim as any other.
func (b Bug) PreemptsLastTasks() bool { return b == PreemptsLastTasks }

// AuctionsByName reports whether freed capacity wakes all waiting jobs, and their auctions are held in the order of their names.
func (b Bug) AuctionsByName() bool { return b == AuctionsByName }

// SharesNoBatchCapacity reports whether batch work is ordered by age alone, whatever its project.
func (b Bug) SharesNoBatchCapacity() bool { return b == SharesNoBatchCapacity }

// ReservesNoNode reports whether small tasks take all capacity that frees, while a larger one waits at the head of the queue.
func (b Bug) ReservesNoNode() bool { return b == ReservesNoNode }

// SkipsNoWaiter reports whether a waiter keeps its seat for ever, although it does not use it.
func (b Bug) SkipsNoWaiter() bool { return b == SkipsNoWaiter }

// IgnoresUse reports whether a node bids as if only reserved memory were in use.
func (b Bug) IgnoresUse() bool { return b == IgnoresUse }

// ForgetsSizes reports whether a task that heals counts as its reservation.
func (b Bug) ForgetsSizes() bool { return b == ForgetsSizes }

// TrustsOldBids reports whether a winner accepts without another look at the memory in use.
func (b Bug) TrustsOldBids() bool { return b == TrustsOldBids }

// KeepsNoRoom reports whether room that frees goes to the first job that asks.
func (b Bug) KeepsNoRoom() bool { return b == KeepsNoRoom }

// ForeseesNoRivals reports whether a forecast judges each task as if it alone needed a node.
func (b Bug) ForeseesNoRivals() bool { return b == ForeseesNoRivals }

// PreemptsEquals reports whether a task is stopped for one of the same priority.
func (b Bug) PreemptsEquals() bool { return b == PreemptsEquals }

// StartsBesideVictims reports whether a task starts while those that make room for it still run.
func (b Bug) StartsBesideVictims() bool { return b == StartsBesideVictims }
