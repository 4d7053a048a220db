// Package notifications decides what the receivers of notifications are told, when, and by which node. It does no I/O and reads no clock.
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
//   - An alert is said when it has lasted for Hold without a break; package alerts keeps one listed that comes and goes. It waits for
//     those that began up to Gather later. The crash of an agent is said at once.
//   - A node whose view may be old yields to any other. It tells only of crashes, which stay true, and sends heartbeats.
//     So does one that has been cut off for less than Hold, or a line that comes and goes would make two senders each time.
//   - A sender says that an alert lasts only while it sees that alert. One that ends unsaid is told as past, or dropped if only a
//     node that was cut off has seen it.
//   - An alert is over when it has been missing for Clear. The node must have watched for Hold, since one that has just started may
//     not know of it yet. It is not over while it is out of sight, nor while another alert about the same thing is too young to be
//     said: the fault may only have changed its kind.
//   - Relapses are said. After the third, DampedClear takes the place of Clear. DampedHold then takes that of Hold, unless the alert was
//     last said Memory ago.
//   - What lasts is said again after each Remind, and from the seventh time on after seven times as long.
//   - Heartbeats stop while all receivers of messages fail.
//   - If two senders have spoken, as in a partition, and their last words differ, the present state is said again.
//   - No sender calls a receiver during a pause that it has asked for.
//   - A message that a receiver rejects waits until it has taken another one. Then it is sent in ever smaller parts, and an alert that
//     is rejected alone counts as said.
//
// # Terms
//
// The sender is the node that decides what a receiver is told. A notice is what a receiver knows about one alert.
package notifications

import "time"

// Times are the intervals that govern notifications.
type Times struct {
	Poll      time.Duration // between two looks at the alerts, and before the first retry
	Hold      time.Duration // how long an alert lasts before it is said
	Gather    time.Duration // alerts that begin or end within this time are said together; less than Clear
	Clear     time.Duration // how long an alert is missing before it is over
	Memory    time.Duration // an alert that begins so soon after its end has come back
	Remind    time.Duration // between the first reminders
	Heartbeat time.Duration // between two heartbeats
	Retry     time.Duration // the longest pause between two attempts at a message

	DampedHold  time.Duration // Hold of an alert that keeps coming back
	DampedClear time.Duration // its Clear
}

// DefaultTimes returns the times that the manual states, divided by speedup.
func DefaultTimes(speedup int) Times {
	second := time.Second / time.Duration(speedup)
	return Times{
		Poll: 10 * second, Hold: 120 * second, Gather: 30 * second, Clear: 60 * second,
		Memory: 3600 * second, Remind: 86400 * second,
		Heartbeat: 60 * second, Retry: 300 * second,
		DampedHold: 420 * second, DampedClear: 210 * second,
	}
}
