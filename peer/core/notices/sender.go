package notices

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime/timing"
)

// A Sender is the part that one boot of an agent has in notifications. At each poll its caller calls Look, if a receiver is on, and
// then Step. It calls Done for each Send, and stores [Sender.Unstored] after Step and after Done. A Sender is not safe for concurrent use.
type Sender struct {
	times   Times
	writer  record.Writer
	watch   watch
	first   bool                // it was up to this node to send at the last step
	version uint64              // the Minor of the last record that this boot has written for itself
	calls   map[string]*attempt // by receiver

	// written has the records of this boot that the table does not have yet. They count all the same, so a table that takes nothing
	// repeats no message.
	written map[record.DeliveryKey]*record.Delivery
}

// An attempt is what a sender remembers of its calls of one receiver.
type attempt struct {
	of        uint64    // the incarnation of the receiver
	busy      bool      // a Send is under way
	next      time.Time // no Send begins before this
	failures  int       // in a row
	rejection rejection
}

// A Send asks for one call of a receiver.
type Send struct {
	Receiver *record.Receiver
	Items    []Item // nil for a heartbeat
	Others   int    // how many alerts go on besides those of Items
	Failures int    // how many calls before it have failed in a row
	began    time.Time
}

// A Result says what became of a Send.
type Result struct {
	Node     string        // the name of the node from which the receiver took it, or else of the first that tried
	Error    string        // why it failed; it must have no part of the URL
	Rejected bool          // the receiver objects to this message, and may take others
	Pause    time.Duration // for how long it wants no call; may be 0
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

// Readiness returns how fit this node is to send.
func (s *Sender) Readiness(now time.Time) Readiness { return s.watch.readiness(now) }

// Step returns the calls to make now. First is what [IsFirst] says. A node sends from the second step in a row at which that is true,
// so that one late answer makes no second sender, and the records of the last one can arrive.
func (s *Sender) Step(w *world.World, first bool) (sends []Send) {
	acts := first && s.first
	s.first = first
	s.tidy(w)
	var opens []map[string]bool
	for _, r := range w.Index.SortedReceivers() {
		if r.Off {
			continue
		}
		var items []Item
		others := 0
		a := s.attempt(r)
		all := s.deliveries(w, r)
		d := merge(all)
		if r.Format != api.ReceiverHeartbeat {
			switch {
			case !acts || !s.watch.looked.Equal(w.Now):
			case s.Readiness(w.Now) == Warm:
				d.Notices = s.watch.update(w, d.Notices)
				s.write(w, r, all, d)
				items = a.rejection.choose(s.times.due(d.Notices, w.Now), w.Now)
			case s.watch.seesUrgent():
				d.Notices, _ = s.watch.begin(w, d.Notices)
				s.write(w, r, all, d)
				items = slices.DeleteFunc(s.times.due(d.Notices, w.Now), func(i Item) bool { return i.Over || !isUrgent(i.Alert) })
			}
			open := openIDs(d.Notices)
			opens = append(opens, open)
			if len(items) == 0 {
				continue
			}
			others = len(open)
			for _, item := range items {
				if open[item.Alert.ID] {
					others--
				}
			}
		}
		if acts && !a.busy && !w.Now.Before(a.next) && !isPaused(d, w.Now) {
			a.busy = true
			sends = append(sends, Send{Receiver: r, Items: s.current(items), Others: others, Failures: a.failures, began: w.Now})
		}
	}
	s.watch.noteOpen(opens)
	return sends
}

// isPaused reports whether the receiver of d wants no call now. A pause beyond maxPause was written by a clock that was ahead.
func isPaused(d record.Delivery, now time.Time) bool {
	left := d.PausedUntil.Sub(now)
	return left > 0 && left <= maxPause+record.ClockLimit
}

// current gives the items of alerts that last their present sentence and command, since a message may have waited for long.
func (s *Sender) current(items []Item) []Item {
	for i := range items {
		if seen := s.watch.present(items[i].Alert.ID); seen != nil && size(seen.alert) <= 2*size(items[i].Alert) {
			items[i].Alert = seen.alert
		}
	}
	return items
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
	var wait time.Duration
	if result.Error != "" {
		wait = timing.Backoff{Min: s.times.Poll, Max: s.times.Retry}.At(a.failures)
		d.FailingSince = cmp.Or(d.FailingSince, wall(w.Now))
		a.failures = a.failures + 1
	} else {
		d.FailingSince, a.failures = time.Time{}, 0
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

// known returns the records of all deliveries as they will be once the table has those of this boot, in the order of their keys.
func (s *Sender) known(w *world.World) []*record.Delivery {
	maps.DeleteFunc(s.written, func(k record.DeliveryKey, d *record.Delivery) bool {
		stored := w.Index.Deliveries[k]
		return stored == nil && d.Removed || stored != nil && stored.Stamp.Compare(d.Stamp) >= 0
	})
	all := maps.Clone(w.Index.Deliveries)
	maps.Copy(all, s.written)
	return sorted(all)
}

func sorted(all map[record.DeliveryKey]*record.Delivery) []*record.Delivery {
	return slices.SortedFunc(maps.Values(all), func(a, b *record.Delivery) int {
		return cmp.Or(cmp.Compare(a.Key.Receiver, b.Key.Receiver), cmp.Compare(a.Key.Writer, b.Key.Writer))
	})
}

// deliveries returns the records of what r was told.
func (s *Sender) deliveries(w *world.World, r *record.Receiver) []*record.Delivery {
	return onlyOf(r, s.known(w))
}

// onlyOf deletes from all the records that are removed, or not about that incarnation of a receiver.
func onlyOf(r *record.Receiver, all []*record.Delivery) []*record.Delivery {
	return slices.DeleteFunc(all, func(d *record.Delivery) bool {
		return d.Removed || d.Key.Receiver != r.Name || d.Stamp.Major != r.Stamp.Major
	})
}

// write makes d this boot's record for r, in place of the records all from which it was made. It does nothing if that changes nothing.
func (s *Sender) write(w *world.World, r *record.Receiver, all []*record.Delivery, d record.Delivery) {
	if len(d.Notices) == 0 {
		d.Notices = nil
	}
	if len(all) <= 1 && reflect.DeepEqual(d, merge(all)) {
		return
	}
	for _, old := range all {
		s.remove(w, old)
	}
	s.version += 2
	d.Key, d.WrittenAt = record.DeliveryKey{Receiver: r.Name, Writer: s.writer}, w.Now
	d.Stamp = s.writer.First(r.Stamp.Major)
	d.Stamp.Minor = s.version
	s.written[d.Key] = &d
}

// remove writes the tombstone of d, which loses to the next write of the boot that d belongs to.
func (s *Sender) remove(w *world.World, d *record.Delivery) {
	s.written[d.Key] = &record.Delivery{Key: d.Key, Stamp: s.writer.Next(d.Stamp), Removed: true, WrittenAt: w.Now}
}

// tidy removes the records of receivers that are gone.
func (s *Sender) tidy(w *world.World) {
	for _, d := range s.known(w) {
		if !d.Removed && s.receiverIsGone(w, d) {
			s.remove(w, d)
		}
	}
	maps.DeleteFunc(s.calls, func(name string, _ *attempt) bool { return w.Index.Receiver(name) == nil })
}

// receiverIsGone reports whether the receiver of d was removed, or replaced by another of the same name.
func (s *Sender) receiverIsGone(w *world.World, d *record.Delivery) bool {
	r := w.Index.Receivers[d.Key.Receiver]
	if r == nil { // its record may still be on its way
		return w.Now.Sub(d.WrittenAt).Abs() > s.times.Quiet
	}
	return r.Stamp.Major > d.Stamp.Major || r.Stamp.Major == d.Stamp.Major && r.Removed
}

// Unstored returns the records that the table lacked at the last call of Step or Done. The caller puts all of them into the table or
// none, and must not change them. If that fails, they are returned again.
func (s *Sender) Unstored() []*record.Delivery { return sorted(s.written) }

// FailingSince returns since when all calls of r have failed, or the zero time if the last one has not.
func FailingSince(w *world.World, r *record.Receiver) time.Time {
	return merge(onlyOf(r, sorted(w.Index.Deliveries))).FailingSince
}

// Show returns the receiver r as users see it.
func Show(w *world.World, r *record.Receiver, times Times) api.Receiver {
	d := merge(onlyOf(r, sorted(w.Index.Deliveries)))
	return api.Receiver{
		Name: r.Name, Format: r.Format, Host: r.Host, Off: r.Off, CreatedAt: time.UnixMilli(int64(r.Stamp.Major)).UTC(),
		SentAt: record.TimeOrNil(d.SentAt), Sender: d.Sender, Waiting: len(times.due(d.Notices, w.Now)),
		FailingSince: record.TimeOrNil(d.FailingSince), Error: d.Error,
	}
}
