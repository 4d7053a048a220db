package reason

import "github.com/exitae337/orchestergo/api"

// This file has the sentences about who gets room that is short.

// What becomes of the two sides of a preemption.
const (
	Preempted       Code = "preempted on %s for %s, which has priority %d"
	AwaitsRoom      Code = "starts %s"
	WonByPreempting Code = "%s, since no node had room"
	RoomNotMade     Code = "the room for it has not become free"
)

// The kinds of [Preempted] and [AwaitsRoom].
const (
	KindPreempted  Kind = "preempted"
	KindAwaitsRoom      = Kind(api.ReasonAwaitsRoom)
)

// Why a node keeps room for a task.
const (
	KeptByPriority Code = "which has priority %d"
	KeptForService Code = "whose service has no running task"
	KeptForGlobal  Code = "which can run on no other node"
	KeptByOrder    Code = "which is ahead in the queue"
)

// InQueue is why a batch task waits for which no auction was held, since the table shows no capacity for it.
const InQueue Code = "waiting in the queue for free capacity"

// The alerts about the queue and about preemptions.
const (
	QueueStuck     Code = "%d batch jobs cannot start. The oldest: %s"
	OftenPreempted Code = "%s has been preempted %d times, last for %s: raise its priority, or add capacity"
)

// What a node does for a task that no node has taken yet. Users get both with [KindAwaitsRoom].
const (
	RoomIsKept     Code = "awaits room on %s, which keeps it free as other tasks end, for %d minutes at a time"
	RoomAfterFetch Code = "awaits room on %s, which %s"
)

// UpdateStopsNone says how an update gets the room of tasks with a lower priority. The facts are the node, and twice the job.
const UpdateStopsNone Code = "an update does not preempt: scale down a job of a lower priority on %s, " +
	"or accept a pause and let it preempt with orch stop %s, then orch restart %s"

// BehindReservation replaces [InQueue] while a node reserves its capacity for another task.
const BehindReservation Code = "waiting in the queue: %s keeps its room for %s"
