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

// A Sender is the part that one boot of an agent has in notifications. At each poll its caller calls Look, if a receiver is on, and
// then Step. It calls Done for each Send, and stores [Sender.Unstored] after Step and after Done. A Sender is not safe for concurrent use.
type Sender struct {
	times   Times
	writer  record.Writer
	watch   watch
	first   bool                // it was up to this node to send at the last step
	alive   int                 // how many members were up at the last step
	version uint64              // the Minor of the last record that this boot has written for itself
	calls   map[string]*attempt // by receiver

	// written has the records of this boot that the table does not have yet. They count all the same, so a table that takes nothing
	// repeats no message.
	written map[record.DeliveryKey]*record.Delivery
}

// An attempt is what a sender remembers of its calls of one receiver.
type attempt struct {
	of         uint64    // the incarnation of the receiver
	busy       bool      // a Send is under way
	next       time.Time // no Send begins before this
	failures   int       // in a row
	unanswered int       // how many of these failures were calls without an answer
	rejection  rejection
}

// A Send asks for one call of a receiver.
type Send struct {
	Receiver *record.Receiver
	Items    []Item // nil for a heartbeat
	Others   int    // how many alerts go on besides those of Items
	Failures int    // how many calls before it have failed in a row

	began      time.Time
	unanswered int           // see [attempt]
	rest       time.Duration // how long the next Send waits if this one is taken
}

// A Result says what became of a Send.
type Result struct {
	Node       string        // the name of the node from which the receiver took it, or else of the first that tried
	Error      string        // why it failed; it must have no part of the URL
	Rejected   bool          // the receiver objects to this message, and may take others
	Pause      time.Duration // for how long it wants no call; may be 0
	Unanswered bool          // it has not answered in time, and may have the message all the same
}

// maxPause is the longest pause that a receiver can ask for.
const maxPause = 24 * time.Hour

// NewSender returns the sender of the boot that writes as writer.
func NewSender(times Times, writer record.Writer) *Sender {
	return &Sender{
		times: times, writer: writer, watch: watch{times: times},
		calls: map[string]*attempt{}, written: map[record.DeliveryKey]*record.Delivery{},
	}
}

// Look notes the alerts that there are at w.Now. It must be the whole list, of a node that is ready.
func (s *Sender) Look(w *world.World, alerts []api.Alert) {
	s.first = s.first && s.Readiness(w.Now) != Idle // after a stall, another node has taken over
	s.watch.look(w, alerts)
}

// Readiness returns how fit this node is to send. A node that was recently cut off reports Cold, so that better-informed nodes come
// first. If it is chosen anyway, it still sends every message.
func (s *Sender) Readiness(now time.Time) Readiness {
	r := s.watch.readiness(now)
	if r == Warm && now.Sub(s.watch.cutTo) < s.times.DampedHold {
		return Cold
	}
	return r
}

// Step returns the calls to make now. First is what [IsFirst] says. A node sends from the second step in a row at which that is true,
// so that one late answer makes no second sender, and the records of the last one can arrive.
func (s *Sender) Step(w *world.World, first bool) (sends []Send) {
	acts := first && s.first
	s.first = first
	s.tidy(w)
	s.noteReturns(w)

	var opens []map[string]bool
	for _, r := range w.Index.SortedReceivers() {
		if r.Off {
			continue
		}

		a := s.attempt(r)
		send := Send{Receiver: r, Failures: a.failures, began: w.Now, unanswered: a.unanswered}
		d := merge(s.deliveries(w, r))
		var wanted bool
		if r.Format == api.ReceiverHeartbeat {
			wanted = !s.times.allFail(w, s.deliveries)
		} else {
			if acts && s.watch.looked.Equal(w.Now) {
				s.compose(w, &d, &send)
			}
			opens = append(opens, s.watch.coveredIDs(d.Notices))
			wanted = len(send.Items) > 0
		}

		if wanted && acts && !a.busy && !w.Now.Before(a.next) && !isPaused(d, w.Now) {
			a.busy = true
			sends = append(sends, send)
		}
	}

	s.watch.noteOpen(opens)
	return sends
}

// noteReturns shortens the pauses after failed calls when a member has come back, since the fault may have been this node's line.
func (s *Sender) noteReturns(w *world.World) {
	alive, _ := w.MembersAlive()
	soon := w.Now.Add(s.times.Gather) // the other members are back by then
	for _, a := range s.calls {
		if alive > s.alive && a.failures > a.unanswered && a.next.After(soon) {
			a.next = soon
		}
	}
	s.alive = alive
}

// compose brings d, the delivery of the receiver of send, up to date. It puts into send what there is to say.
func (s *Sender) compose(w *world.World, d *record.Delivery, send *Send) {
	r := send.Receiver
	var items []Item
	switch {
	case s.watch.readiness(w.Now) == Warm:
		d.Notices = s.watch.update(w, d.Notices)
		items = append(due(w, d.Notices), s.watch.reminders(d.Notices)...)
		items = slices.DeleteFunc(items, func(i Item) bool { return saysDown(i, r) })
		if len(items) == 0 { // no call would ever end the failure
			d.FailingSince = time.Time{}
			d.Error = ""
		}
		items = s.attempt(r).rejection.choose(ordered(s.watch.confirmed(items)), w.Now)
	case s.watch.seesUrgent():
		d.Notices, _ = s.watch.begin(w, d.Notices)
		items = slices.DeleteFunc(s.watch.confirmed(due(w, d.Notices)), func(i Item) bool { return i.Over || !isUrgent(i.Alert) })
	default:
		return
	}

	s.write(w, r, s.deliveries(w, r), *d)

	// A line that returns may reach the receiver before the members. They get time to show that they are well.
	if at := slices.IndexFunc(items, func(i Item) bool { return i.Alert.ID == s.watch.cutOff }); at >= 0 && send.Failures > 0 {
		items = items[at : at+1]
		send.rest = s.times.Clear
	}

	others := openIDs(slices.DeleteFunc(slices.Clone(d.Notices), func(n record.Notice) bool { return isDoubtful(w, n) }))
	for _, item := range items {
		delete(others, item.Alert.ID)
	}
	send.Items = items
	send.Others = len(others)
}

// saysDown reports whether item says that r takes no messages, which is wrong if r ever reads it.
func saysDown(item Item, r *record.Receiver) bool {
	return !item.Over && item.Alert.Kind == api.AlertReceiverDown && item.Alert.About == "receiver "+r.Name
}

// allFail reports whether some receivers of messages are on, and each of them has failed for Heartbeat, by the records that of returns.
func (t Times) allFail(w *world.World, of func(*world.World, *record.Receiver) []*record.Delivery) (fail bool) {
	for _, r := range w.Index.SortedReceivers() {
		if r.Off || r.Format == api.ReceiverHeartbeat {
			continue
		}
		if since := merge(of(w, r)).FailingSince; since.IsZero() || w.Now.Sub(since).Abs() < t.Heartbeat {
			return false
		}
		fail = true
	}
	return fail
}

// isPaused reports whether the receiver of d wants no call now. A pause beyond maxPause was written by a clock that was ahead.
func isPaused(d record.Delivery, now time.Time) bool {
	left := d.PausedUntil.Sub(now)
	return left > 0 && left <= maxPause+record.ClockLimit
}

// attempt returns what this node remembers of its calls of r.
func (s *Sender) attempt(r *record.Receiver) *attempt {
	if a := s.calls[r.Name]; a == nil || a.of != r.Stamp.Major {
		s.calls[r.Name] = &attempt{of: r.Stamp.Major}
	}
	return s.calls[r.Name]
}

// Done takes in the result of a Send. After a failure, a later step tries again with what is due then.
func (s *Sender) Done(w *world.World, send Send, result Result) {
	r := w.Index.Receiver(send.Receiver.Name)
	if r == nil || r.Stamp.Major != send.Receiver.Stamp.Major {
		return
	}

	a, all := s.attempt(r), s.deliveries(w, r)
	d := merge(all)
	a.busy = false

	if result.Rejected && send.Items != nil && a.rejection.rejected(send.Items) { // the message is at fault, and not the receiver
		if len(send.Items) == 1 {
			d.Notices = said(d.Notices, send.Items, w.Now)
		}
		d.Error = ""
		d.FailingSince = time.Time{}
		s.write(w, r, all, d)
		return
	}

	d.Sender, d.Error = result.Node, result.Error
	d.PausedUntil = time.Time{}
	if result.Pause > 0 {
		d.PausedUntil = w.Now.Add(min(result.Pause, maxPause)).UTC()
	}

	wait := send.rest
	if result.Error != "" {
		wait = timing.Backoff{Min: s.times.Poll, Max: s.times.Retry}.At(a.failures)
		d.FailingSince = cmp.Or(d.FailingSince, wall(w.Now))
		a.failures = a.failures + 1
	} else {
		d.FailingSince, a.failures = time.Time{}, 0
		a.unanswered = 0
	}
	if result.Unanswered { // each further call may be one more copy of the message
		wait = s.times.Retry
		a.unanswered++
	}

	switch {
	case send.Items == nil && result.Error == "":
		wait = s.times.Heartbeat
	case send.Items == nil:
		wait = min(wait, s.times.Heartbeat)
	case result.Error == "":
		d.Notices, d.SentAt = said(d.Notices, send.Items, w.Now), wall(w.Now)
		a.rejection.taken(send.Items)
	}

	a.next = send.began.Add(wait - s.times.Poll/2) // the step that is nearest to that time
	s.write(w, r, all, d)
}

// FailingSince returns since when all calls of r have failed, or the zero time if the last one has not.
func FailingSince(w *world.World, r *record.Receiver) time.Time {
	return merge(inTable(w, r)).FailingSince
}

// Show returns the receiver r as users see it.
func Show(w *world.World, r *record.Receiver, times Times) api.Receiver {
	d := merge(inTable(w, r))
	if r.Format == api.ReceiverHeartbeat && !r.Off && times.allFail(w, inTable) {
		d.Error = "heartbeats are paused because all alert receivers are failing"
	}
	return api.Receiver{
		Name: r.Name, Format: r.Format, Host: r.Host, Off: r.Off, CreatedAt: time.UnixMilli(int64(r.Stamp.Major)).UTC(),
		SentAt: record.TimeOrNil(d.SentAt), Sender: d.Sender, Waiting: len(due(w, d.Notices)),
		FailingSince: record.TimeOrNil(d.FailingSince), Error: d.Error, ClusterName: r.ClusterName,
	}
}
