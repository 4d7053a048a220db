package notifications

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A Sender holds the notification state of one agent process. On every poll, the caller calls Observe, if any receiver is enabled, and then
// Step. It calls Done with the result of each Send, and stores [Sender.Unstored] after Step and after Done. A Sender is not safe for
// concurrent use.
type Sender struct {
	times        Times
	writer       record.Writer
	watch        watch
	wasFirst     bool                   // this node was the elected sender at the last step
	membersAlive int                    // how many members were up at the last step
	version      uint64                 // the Minor of the last record that this boot has written for itself
	retries      map[string]*retryState // by receiver

	// pending holds this sender's records that are not in the table yet. They take effect anyway, so messages are not repeated when the
	// table rejects writes.
	pending map[record.DeliveryKey]*record.Delivery
}

// A retryState tracks the failed calls to one receiver, and when the next call may begin.
type retryState struct {
	incarnation uint64    // the incarnation of the receiver
	busy        bool      // a Send is under way
	nextCall    time.Time // no Send begins before this
	failures    int       // the number of consecutive failures
	unanswered  int       // how many of these failures were calls without an answer
	rejection   rejection
}

// A Send is a request to call a receiver's webhook once.
type Send struct {
	Receiver *record.Receiver
	Items    []Item // nil for a heartbeat
	Others   int    // the number of active alerts that are not in Items
	Failures int    // how many calls before it have failed in a row

	startedAt  time.Time
	unanswered int           // see [retryState]
	delayAfter time.Duration // the delay before the next Send if this one succeeds
}

// A Result is the outcome of a Send.
type Result struct {
	Node       string        // the name of the node that delivered the message, or else of the first that tried
	Error      string        // why the call failed; must not contain any part of the URL
	Rejected   bool          // the receiver rejected this message, but may accept others
	Pause      time.Duration // how long the receiver asked not to be called; may be 0
	Unanswered bool          // the call timed out, but the message may have arrived
}

// maxPause is the longest pause that a receiver can ask for.
const maxPause = 24 * time.Hour

// NewSender returns a Sender that stamps its records with the given writer.
func NewSender(times Times, writer record.Writer) *Sender {
	return &Sender{
		times:   times,
		writer:  writer,
		watch:   watch{times: times},
		retries: map[string]*retryState{},
		pending: map[record.DeliveryKey]*record.Delivery{},
	}
}

// Observe records the current alerts. The list must be complete, and this node must be ready.
func (s *Sender) Observe(w *world.World, alerts []api.Alert) {
	if s.Readiness(w.Now) == Idle {
		s.wasFirst = false // after a stall, another node has taken over
	}
	s.watch.observe(w, alerts)
}

// Readiness returns how well prepared this node is to send. A node that was recently cut off reports Cold, so that better-informed nodes
// come first. If it is chosen anyway, it still sends every message.
func (s *Sender) Readiness(now time.Time) Readiness {
	r := s.watch.readiness(now)
	if r == Warm && now.Sub(s.watch.lastCutOff) < s.times.DampedHold {
		return Cold
	}
	return r
}

// Step returns the webhook calls to make now. The isFirst argument says whether it is this node's turn to send; see
// [IsFirst].
func (s *Sender) Step(w *world.World, isFirst bool) (sends []Send) {
	// A node sends only once it has been first for two consecutive steps. This keeps a single late answer from creating
	// a second sender, and gives the previous sender's records time to arrive.
	isSender := isFirst && s.wasFirst
	s.wasFirst = isFirst

	s.tidy(w)
	s.noteReconnections(w)

	var covered []map[string]bool // for each alert receiver, the alerts that need no new notice
	for _, receiver := range w.Index.SortedReceivers() {
		if receiver.Disabled {
			continue
		}

		delivery := mergeDeliveries(s.deliveries(w, receiver))
		if isSender {
			if send, ok := s.startSend(w, receiver, &delivery); ok {
				sends = append(sends, send)
			}
		}
		if receiver.Format != api.ReceiverHeartbeat {
			covered = append(covered, s.watch.coveredIDs(delivery.Notices))
		}
	}

	s.watch.noteOpen(covered)
	return sends
}

// startSend prepares the next call to a receiver's webhook, and updates its delivery record. It returns false if there is
// nothing to send or it is too early to call.
func (s *Sender) startSend(w *world.World, receiver *record.Receiver, delivery *record.Delivery) (Send, bool) {
	retry := s.retryStateOf(receiver)
	send := Send{Receiver: receiver, Failures: retry.failures, startedAt: w.Now, unanswered: retry.unanswered}

	if receiver.Format == api.ReceiverHeartbeat {
		// Heartbeats stop while alerts cannot be delivered to any receiver.
		if s.times.allReceiversFail(w, s.deliveries) {
			return Send{}, false
		}
	} else {
		s.compose(w, delivery, &send)
		if len(send.Items) == 0 {
			return Send{}, false
		}
	}

	if retry.busy || w.Now.Before(retry.nextCall) || isPaused(*delivery, w.Now) {
		return Send{}, false
	}
	retry.busy = true
	return send, true
}

// noteReconnections shortens the retry delays when a member has become reachable again, because the calls may have failed due to this
// node's own network connection.
func (s *Sender) noteReconnections(w *world.World) {
	alive, _ := w.MembersAlive()
	reconnected := alive > s.membersAlive
	s.membersAlive = alive
	if !reconnected {
		return
	}

	soon := w.Now.Add(s.times.Gather) // the other members are back by then
	for _, retry := range s.retries {
		if retry.failures <= retry.unanswered {
			continue // all failures, if any, were timeouts
		}
		if retry.nextCall.After(soon) {
			retry.nextCall = soon
		}
	}
}

// allReceiversFail reports whether every enabled alert receiver has been failing for at least one heartbeat interval. It
// returns false if there is no such receiver. The callback supplies each receiver's delivery records.
func (t Times) allReceiversFail(w *world.World, recordsOf func(*world.World, *record.Receiver) []*record.Delivery) bool {
	failing := 0
	for _, receiver := range w.Index.SortedReceivers() {
		if receiver.Disabled || receiver.Format == api.ReceiverHeartbeat {
			continue
		}

		since := mergeDeliveries(recordsOf(w, receiver)).FailingSince
		if since.IsZero() || w.Now.Sub(since).Abs() < t.Heartbeat {
			return false
		}
		failing++
	}
	return failing > 0
}

// isPaused reports whether a pause that the receiver requested is still in effect. A pause longer than maxPause is ignored, because it was
// written by a clock that was ahead.
func isPaused(d record.Delivery, now time.Time) bool {
	left := d.PausedUntil.Sub(now)
	return left > 0 && left <= maxPause+record.MaxClockSkew
}

// retryStateOf returns the retry state for the receiver. The state starts fresh if the receiver is new or was recreated.
func (s *Sender) retryStateOf(r *record.Receiver) *retryState {
	if a := s.retries[r.Name]; a == nil || a.incarnation != r.Stamp.Major {
		s.retries[r.Name] = &retryState{incarnation: r.Stamp.Major}
	}
	return s.retries[r.Name]
}

// Done records the result of a Send and schedules the next call to the receiver. A failed message is not queued: a later step sends
// whatever is due at that time.
func (s *Sender) Done(w *world.World, send Send, result Result) {
	// Ignore the result if the receiver was removed or recreated during the call.
	receiver := w.Index.Receiver(send.Receiver.Name)
	if receiver == nil || receiver.Stamp.Major != send.Receiver.Stamp.Major {
		return
	}

	retry := s.retryStateOf(receiver)
	retry.busy = false
	records := s.deliveries(w, receiver)
	delivery := mergeDeliveries(records)

	if result.Rejected && !send.isHeartbeat() {
		acceptsOthers := retry.rejection.noteRejected(send.Items)
		if acceptsOthers {
			// The message is at fault, not the receiver, so do not back off.
			recordBadMessage(&delivery, send.Items, w.Now)
			s.write(w, receiver, records, delivery)
			return
		}
	}

	// Subtract half a poll interval to round to the nearest step.
	delay := s.times.nextCallDelay(send, result, retry.failures)
	retry.nextCall = send.startedAt.Add(delay - s.times.Poll/2)

	retry.noteResult(send, result)
	recordResult(&delivery, send, result, w.Now)
	s.write(w, receiver, records, delivery)
}

func (s Send) isHeartbeat() bool { return s.Items == nil }

// recordBadMessage updates the delivery record after a working receiver has rejected a message. The receiver does not count as failing.
func recordBadMessage(delivery *record.Delivery, items []Item, now time.Time) {
	// Give up on an alert that is rejected on its own, by treating it as delivered.
	if len(items) == 1 {
		delivery.Notices = markSent(delivery.Notices, items, now)
	}
	delivery.Error = ""
	delivery.FailingSince = time.Time{}
}

// recordResult updates the delivery record with the result of a call.
func recordResult(delivery *record.Delivery, send Send, result Result, now time.Time) {
	delivery.Sender = result.Node
	delivery.Error = result.Error
	delivery.PausedUntil = time.Time{}
	if result.Pause > 0 {
		delivery.PausedUntil = now.Add(min(result.Pause, maxPause)).UTC()
	}

	if result.Error != "" {
		if delivery.FailingSince.IsZero() {
			delivery.FailingSince = recordTime(now)
		}
		return
	}

	delivery.FailingSince = time.Time{}
	if !send.isHeartbeat() {
		delivery.Notices = markSent(delivery.Notices, send.Items, now)
		delivery.SentAt = recordTime(now)
	}
}

// noteResult counts a failed call, or resets the counters after a successful one.
func (r *retryState) noteResult(send Send, result Result) {
	if result.Error != "" {
		r.failures++
	} else {
		r.failures = 0
		r.unanswered = 0
		if !send.isHeartbeat() {
			r.rejection.noteAccepted(send.Items)
		}
	}

	if result.Unanswered {
		r.unanswered++
	}
}

// nextCallDelay returns how long to wait after a call, given the number of consecutive failures before it.
func (t Times) nextCallDelay(send Send, result Result, failures int) time.Duration {
	if send.isHeartbeat() && result.Error == "" {
		return t.Heartbeat
	}

	var delay time.Duration
	switch {
	case result.Unanswered:
		// A call that timed out may have been delivered. Wait as long as possible, because each retry may create a duplicate.
		delay = t.Retry
	case result.Error != "":
		delay = timing.Backoff{Min: t.Poll, Max: t.Retry}.At(failures)
	default:
		delay = send.delayAfter
	}

	// Retry a failed heartbeat no later than the next one is due.
	if send.isHeartbeat() {
		return min(delay, t.Heartbeat)
	}
	return delay
}

// FailingSince returns when calls to the receiver started failing, or the zero time if the last call succeeded.
func FailingSince(w *world.World, r *record.Receiver) time.Time {
	return mergeDeliveries(storedDeliveries(w, r)).FailingSince
}

// Show returns the API representation of the receiver, including its delivery status.
func Show(w *world.World, receiver *record.Receiver, times Times) api.Receiver {
	delivery := mergeDeliveries(storedDeliveries(w, receiver))
	if receiver.Format == api.ReceiverHeartbeat && !receiver.Disabled && times.allReceiversFail(w, storedDeliveries) {
		delivery.Error = "heartbeats are paused because all alert receivers are failing"
	}
	return api.Receiver{
		Name:         receiver.Name,
		Format:       receiver.Format,
		Host:         receiver.Host,
		Off:          receiver.Disabled,
		CreatedAt:    time.UnixMilli(int64(receiver.Stamp.Major)).UTC(),
		SentAt:       record.TimeOrNil(delivery.SentAt),
		Sender:       delivery.Sender,
		Waiting:      len(dueItems(w, delivery.Notices)),
		FailingSince: record.TimeOrNil(delivery.FailingSince),
		Error:        delivery.Error,
		ClusterName:  receiver.ClusterName,
	}
}
