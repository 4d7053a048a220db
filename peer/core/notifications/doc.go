// Package notifications decides which notifications are sent, when, and by which node. It does no I/O and reads no clock.
//
// While a cluster has receivers, every node watches the list of alerts, so that any node knows how long an alert has lasted if it has to
// take over. Only one node sends; see [IsFirst]. The sender keeps a [record.Notice] for each alert and receiver in the table, and updates
// it both before and after sending. If the sender dies, a message may be repeated but is never lost.
//
// There is no queue of messages. A message is the difference between the notices and what the receiver was last told, so a receiver
// that was down gets one message with all that it has missed.
//
// # Rules
//
//   - An alert is announced once it has lasted for Hold without a break; package alerts keeps flapping alerts listed. It is batched with
//     alerts that began up to Gather later. An agent crash is announced immediately.
//   - A node whose view may be stale yields to any other node. It sends only heartbeats and crashes, which remain true. The same applies
//     to a node that has been cut off for less than Hold, or an unstable connection would create two senders each time it drops.
//   - A sender reports an alert as active only while it sees the alert. An alert that ends before it is announced is reported as past, or
//     dropped if only a cut-off node saw it.
//   - An alert is resolved once it has been absent for Clear. The node must have watched for Hold, since a node that has just started may
//     not know of the alert yet. An alert is not resolved while it cannot be observed, or while another alert about the same subject is
//     too recent to be announced, because the fault may only have changed its kind.
//   - Recurrences are announced. After the third, DampedClear replaces Clear. DampedHold also replaces Hold, unless the alert was last
//     announced at least Memory ago.
//   - An active alert is repeated every Remind. After seven reminders, the interval is seven times as long.
//   - Heartbeats stop while all alert receivers are failing.
//   - If two senders were active, as in a partition, and their last messages disagree, the current state is announced again.
//   - No sender calls a receiver during a pause that the receiver has requested.
//   - A rejected message is held until the receiver accepts another one, and is then retried in ever smaller parts. An alert that is
//     rejected on its own counts as delivered.
//
// # Terms
//
// The sender is the node that decides what a receiver is told. A notice is what a receiver knows about one alert.
package notifications

import "time"

// Times are the intervals that govern notifications.
type Times struct {
	Poll      time.Duration // the interval between checks of the alerts, and the first retry delay
	Hold      time.Duration // how long an alert must last before it is announced
	Gather    time.Duration // alerts that begin or end within this time are batched; less than Clear
	Clear     time.Duration // how long an alert must be absent to count as resolved
	Memory    time.Duration // an alert that returns within this time counts as a recurrence
	Remind    time.Duration // between the first reminders
	Heartbeat time.Duration // between two heartbeats
	Retry     time.Duration // the longest pause between two attempts at a message

	DampedHold  time.Duration // replaces Hold for a flapping alert
	DampedClear time.Duration // replaces Clear for a flapping alert
}

// DefaultTimes returns the documented notification intervals, divided by speedup. Pass 1 for the real intervals.
func DefaultTimes(speedup int) Times {
	second := time.Second / time.Duration(speedup)
	return Times{
		Poll:        10 * second,
		Hold:        120 * second,
		Gather:      30 * second,
		Clear:       60 * second,
		Memory:      3600 * second,
		Remind:      86400 * second,
		Heartbeat:   60 * second,
		Retry:       300 * second,
		DampedHold:  420 * second,
		DampedClear: 210 * second,
	}
}
