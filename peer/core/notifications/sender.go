package notifications

import (
	"cmp"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A Sender holds the notification state of one agent process. On every poll, the caller calls Look, if any receiver is enabled, and then
// Step. It calls Done with the result of each Send, and stores [Sender.Unstored] after Step and after Done. A Sender is not safe for
// concurrent use.
type Sender struct {
	times   Times
	writer  record.Writer
	watch   watch
	first   bool                // this node was the elected sender at the last step
	alive   int                 // how many members were up at the last step
	version uint64              // the Minor of the last record that this boot has written for itself
	calls   map[string]*attempt // by receiver

	// written holds this sender's records that are not in the table yet. They take effect anyway, so messages are not repeated when the
	// table rejects writes.
	written map[record.DeliveryKey]*record.Delivery
}

// An attempt holds the retry state for one receiver.
type attempt struct {
	of         uint64    // the incarnation of the receiver
	busy       bool      // a Send is under way
	next       time.Time // no Send begins before this
	failures   int       // the number of consecutive failures
	unanswered int       // how many of these failures were calls without an answer
	rejection  rejection
}

// A Send is a request to call a receiver's webhook once.
type Send struct {
	Receiver *record.Receiver
	Items    []Item // nil for a heartbeat
	Others   int    // the number of active alerts that are not in Items
	Failures int    // how many calls before it have failed in a row

	began      time.Time
	unanswered int           // see [attempt]
	rest       time.Duration // the delay before the next Send if this one succeeds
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
		times: times, writer: writer, watch: watch{times: times},
		calls: map[string]*attempt{}, written: map[record.DeliveryKey]*record.Delivery{},
	}
}

// Look records the current alerts. The list must be complete, and this node must be ready.
func (s *Sender) Look(w *world.World, alerts []api.Alert) {
	s.first = s.first && s.Readiness(w.Now) != Idle // after a stall, another node has taken over
	s.watch.observe(w, alerts)
}

// Readiness returns how well prepared this node is to send. A node that was recently cut off reports Cold, so that better-informed nodes
// come first. If it is chosen anyway, it still sends every message.
func (s *Sender) Readiness(now time.Time) Readiness {
	r := s.watch.readiness(now)
	if r == Warm && now.Sub(s.watch.cutTo) < s.times.DampedHold {
		return Cold
	}
	return r
}

// Step returns the webhook calls to make now. The isFirst argument is the result of [IsFirst]. A node sends only once it has been first for
// two consecutive steps. This keeps a single late answer from creating a second sender, and gives the previous sender's records time to
// arrive.
func (s *Sender) Step(w *world.World, isFirst bool) (sends []Send) {
	isSender := isFirst && s.first
	s.first = isFirst
	s.tidy(w)
	s.noteReconnections(w)

	var covered []map[string]bool
	for _, r := range w.Index.SortedReceivers() {
		if r.Off {
			continue
		}

		retry := s.attempt(r)
		send := Send{Receiver: r, Failures: retry.failures, began: w.Now, unanswered: retry.unanswered}
		delivery := merge(s.deliveries(w, r))
		var wanted bool
		if r.Format == api.ReceiverHeartbeat {
			// Heartbeats stop while alerts cannot be delivered to any receiver.
			wanted = !s.times.allFail(w, s.deliveries)
		} else {
			if isSender && s.watch.looked.Equal(w.Now) {
				s.compose(w, &delivery, &send)
			}
			covered = append(covered, s.watch.coveredIDs(delivery.Notices))
			wanted = len(send.Items) > 0
		}

		if wanted && isSender && !retry.busy && !w.Now.Before(retry.next) && !isPaused(delivery, w.Now) {
			retry.busy = true
			sends = append(sends, send)
		}
	}

	s.watch.noteOpen(covered)
	return sends
}

// noteReconnections shortens the retry delays when a member has become reachable again, because the calls may have failed due to this
// node's own network connection. It skips receivers whose failures were all timeouts.
func (s *Sender) noteReconnections(w *world.World) {
	alive, _ := w.MembersAlive()
	soon := w.Now.Add(s.times.Gather) // the other members are back by then
	for _, a := range s.calls {
		if alive > s.alive && a.failures > a.unanswered && a.next.After(soon) {
			a.next = soon
		}
	}
	s.alive = alive
}

// compose updates a receiver's delivery record from the observed alerts, queues the record for storage, and fills in the message to send. A
// node that is not Warm sends only urgent alerts.
func (s *Sender) compose(w *world.World, d *record.Delivery, send *Send) {
	r := send.Receiver
	var items []Item
	switch {
	case s.watch.readiness(w.Now) == Warm:
		d.Notices = s.watch.update(w, d.Notices)
		items = append(dueItems(w, d.Notices), s.watch.reminders(d.Notices)...)
		items = slices.DeleteFunc(items, func(i Item) bool { return announcesReceiverDown(i, r) })

		// With nothing to send, no call could ever clear the error, so clear it here.
		if len(items) == 0 {
			d.FailingSince = time.Time{}
			d.Error = ""
		}
		items = s.attempt(r).rejection.choose(ordered(s.watch.confirmed(items)), w.Now)
	case s.watch.seesUrgent():
		d.Notices, _ = s.watch.begin(w, d.Notices)
		items = slices.DeleteFunc(s.watch.confirmed(dueItems(w, d.Notices)), func(i Item) bool { return i.Over || !isUrgent(i.Alert) })
	default:
		return
	}

	s.write(w, r, s.deliveries(w, r), *d)

	// When this node's connection recovers, it may reach the receiver before it reaches the other members. Send only the alert about being
	// cut off, and give the members time to show that they are healthy.
	if at := slices.IndexFunc(items, func(i Item) bool { return i.Alert.ID == s.watch.cutOff }); at >= 0 && send.Failures > 0 {
		items = items[at : at+1]
		send.rest = s.times.Clear
	}

	// Count the active alerts that this message does not mention.
	others := openIDs(slices.DeleteFunc(slices.Clone(d.Notices), func(n record.Notice) bool { return isDoubtful(w, n) }))
	for _, item := range items {
		delete(others, item.Alert.ID)
	}
	send.Items = items
	send.Others = len(others)
}

// announcesReceiverDown reports whether the item announces that the given receiver is down. Such an item is not sent to that receiver,
// because it would be false on arrival.
func announcesReceiverDown(item Item, r *record.Receiver) bool {
	return !item.Over && item.Alert.Kind == api.AlertReceiverDown && item.Alert.About == "receiver "+r.Name
}

// allFail reports whether every enabled alert receiver has been failing for at least one heartbeat interval. It returns false if there is
// no such receiver. The callback supplies each receiver's delivery records.
func (t Times) allFail(w *world.World, recordsOf func(*world.World, *record.Receiver) []*record.Delivery) (fail bool) {
	for _, r := range w.Index.SortedReceivers() {
		if r.Off || r.Format == api.ReceiverHeartbeat {
			continue
		}
		if since := merge(recordsOf(w, r)).FailingSince; since.IsZero() || w.Now.Sub(since).Abs() < t.Heartbeat {
			return false
		}
		fail = true
	}
	return fail
}

// isPaused reports whether a pause that the receiver requested is still in effect. A pause longer than maxPause is ignored, because it was
// written by a clock that was ahead.
func isPaused(d record.Delivery, now time.Time) bool {
	left := d.PausedUntil.Sub(now)
	return left > 0 && left <= maxPause+record.ClockLimit
}

// attempt returns the retry state for the receiver. The state starts fresh if the receiver is new or was recreated.
func (s *Sender) attempt(r *record.Receiver) *attempt {
	if a := s.calls[r.Name]; a == nil || a.of != r.Stamp.Major {
		s.calls[r.Name] = &attempt{of: r.Stamp.Major}
	}
	return s.calls[r.Name]
}

// Done records the result of a Send and schedules the next call to the receiver. A failed message is not queued: a later step sends
// whatever is due at that time.
func (s *Sender) Done(w *world.World, send Send, result Result) {
	// Ignore the result if the receiver was removed or recreated during the call.
	r := w.Index.Receiver(send.Receiver.Name)
	if r == nil || r.Stamp.Major != send.Receiver.Stamp.Major {
		return
	}

	retry, records := s.attempt(r), s.deliveries(w, r)
	d := merge(records)
	retry.busy = false

	// If the receiver accepts other messages, this message is at fault and the receiver is not failing.
	if result.Rejected && send.Items != nil && retry.rejection.rejected(send.Items) {
		// Give up on an alert that is rejected on its own, by treating it as delivered.
		if len(send.Items) == 1 {
			d.Notices = markSent(d.Notices, send.Items, w.Now)
		}
		d.Error = ""
		d.FailingSince = time.Time{}
		s.write(w, r, records, d)
		return
	}

	d.Sender, d.Error = result.Node, result.Error
	d.PausedUntil = time.Time{}
	if result.Pause > 0 {
		d.PausedUntil = w.Now.Add(min(result.Pause, maxPause)).UTC()
	}

	wait := send.rest
	if result.Error != "" {
		wait = timing.Backoff{Min: s.times.Poll, Max: s.times.Retry}.At(retry.failures)
		d.FailingSince = cmp.Or(d.FailingSince, recordTime(w.Now))
		retry.failures = retry.failures + 1
	} else {
		d.FailingSince, retry.failures = time.Time{}, 0
		retry.unanswered = 0
	}

	// A call that timed out may have been delivered. Wait as long as possible, because each retry may create a duplicate.
	if result.Unanswered {
		wait = s.times.Retry
		retry.unanswered++
	}

	// A Send without items is a heartbeat.
	switch {
	case send.Items == nil && result.Error == "":
		wait = s.times.Heartbeat
	case send.Items == nil:
		wait = min(wait, s.times.Heartbeat)
	case result.Error == "":
		d.Notices, d.SentAt = markSent(d.Notices, send.Items, w.Now), recordTime(w.Now)
		retry.rejection.noteAccepted(send.Items)
	}

	// Subtract half a poll interval to round to the nearest step.
	retry.next = send.began.Add(wait - s.times.Poll/2)
	s.write(w, r, records, d)
}

// FailingSince returns when calls to the receiver started failing, or the zero time if the last call succeeded.
func FailingSince(w *world.World, r *record.Receiver) time.Time {
	return merge(inTable(w, r)).FailingSince
}

// Show returns the API representation of the receiver, including its delivery status.
func Show(w *world.World, r *record.Receiver, times Times) api.Receiver {
	d := merge(inTable(w, r))
	if r.Format == api.ReceiverHeartbeat && !r.Off && times.allFail(w, inTable) {
		d.Error = "heartbeats are paused because all alert receivers are failing"
	}
	return api.Receiver{
		Name: r.Name, Format: r.Format, Host: r.Host, Off: r.Off, CreatedAt: time.UnixMilli(int64(r.Stamp.Major)).UTC(),
		SentAt: record.TimeOrNil(d.SentAt), Sender: d.Sender, Waiting: len(dueItems(w, d.Notices)),
		FailingSince: record.TimeOrNil(d.FailingSince), Error: d.Error, ClusterName: r.ClusterName,
	}
}
