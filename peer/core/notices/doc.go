// Package notices decides what the receivers of notifications are told, when, and by which node. It does no I/O and reads no clock.
//
// While a cluster has receivers, every node watches the list of alerts, so each knows how long an alert has lasted if it has to take
// over. One of them sends: see [IsFirst]. It keeps a [record.Notice] for each alert and receiver in the table, and writes there what it
// is going to say before it says it, and again afterwards. So its death may repeat a message, but loses none.
//
// There is no queue of messages. A message is the difference between the notices and what the receiver was last told, so a receiver
// that was down gets one message with all that it has missed.
//
// # Rules
//
//   - An alert is said when it has lasted for Hold without a break. It waits for those that began up to Gather later. The crash of
//     an agent is said at once.
//   - It is over when it has been missing for Clear. The node must have watched for Hold, since one that has just started may not
//     know of it yet. It is not over while the node that would report it is away, nor while another alert about the same thing
//     is too young to be said: the fault may only have changed its kind. An unhealthy task has to pass a check.
//   - The beginning of an alert is said once in Quiet. If it has begun again meanwhile, that is said when Quiet has passed.
//   - If two senders have spoken, as in a partition, and their last words differ, the present state is said again.
//   - No sender calls a receiver during a pause that it has asked for.
//   - A message that a receiver rejects waits until it has taken another one. Then it is sent in ever smaller parts, and an alert that
//     is rejected alone counts as said.
package notices

import "time"

// Times are the intervals that govern notifications.
type Times struct {
	Poll      time.Duration // between two looks at the alerts, and before the first retry
	Hold      time.Duration // how long an alert lasts before it is said
	Gather    time.Duration // alerts that begin or end within this time are said together; less than Clear
	Clear     time.Duration // how long an alert is missing before it is over
	Quiet     time.Duration // between two messages that the same alert has begun
	Heartbeat time.Duration // between two heartbeats
	Retry     time.Duration // the longest pause between two attempts at a message
}

// DefaultTimes returns the times that the manual states, divided by speedup.
func DefaultTimes(speedup int) Times {
	second := time.Second / time.Duration(speedup)
	return Times{
		Poll: 10 * second, Hold: 120 * second, Gather: 30 * second, Clear: 60 * second, Quiet: 3600 * second,
		Heartbeat: 60 * second, Retry: 300 * second,
	}
}
