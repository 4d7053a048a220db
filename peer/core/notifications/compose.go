package notifications

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// This file builds the messages for webhooks.

// compose fills in the next message for a webhook, and queues the updated delivery record for storage. A node that has
// just started or may be out of date sends only urgent alerts.
func (s *Sender) compose(w *world.World, delivery *record.Delivery, send *Send) {
	if !s.watch.lastCheck.Equal(w.Now) {
		return // the alerts were not checked in this step
	}

	receiver := send.Receiver
	switch {
	case s.watch.readiness(w.Now) == Warm:
		send.Items = s.composeAll(w, receiver, delivery)
	case s.watch.seesUrgent():
		send.Items = s.composeUrgent(w, delivery)
	default:
		return
	}
	s.write(w, receiver, s.deliveries(w, receiver), *delivery)

	// Failed calls may mean that this node's own connection was down.
	if send.Failures > 0 {
		s.limitToCutOffAlert(send)
	}
	send.Others = countUnmentioned(w, delivery.Notices, send.Items)
}

// composeAll returns the contents of a webhook's next message: new alerts, resolved alerts and reminders. It updates the
// delivery record to match the current alerts.
func (s *Sender) composeAll(w *world.World, receiver *record.Receiver, delivery *record.Delivery) []Item {
	delivery.Notices = s.watch.update(w, delivery.Notices)

	items := dueItems(w, delivery.Notices)
	items = append(items, s.watch.reminders(delivery.Notices)...)
	items = slices.DeleteFunc(items, func(item Item) bool { return announcesReceiverDown(item, receiver) })

	// With nothing to send, no call could ever clear the error, so clear it here.
	if len(items) == 0 {
		delivery.FailingSince = time.Time{}
		delivery.Error = ""
	}

	items = s.watch.refreshItems(items)
	sortItems(items)
	return s.retryStateOf(receiver).rejection.choose(items, w.Now)
}

// composeUrgent opens notices for new alerts, and returns the items about active urgent alerts.
func (s *Sender) composeUrgent(w *world.World, delivery *record.Delivery) (urgent []Item) {
	delivery.Notices, _ = s.watch.openNotices(w, delivery.Notices)

	due := dueItems(w, delivery.Notices)
	for _, item := range s.watch.refreshItems(due) {
		if !item.Resolved && isUrgent(item.Alert) {
			urgent = append(urgent, item)
		}
	}
	return urgent
}

// limitToCutOffAlert reduces the message to the alert that this node is cut off, if it has that alert. When this node's connection
// recovers, it may reach the receiver before it reaches the other members, so the other alerts may be false.
func (s *Sender) limitToCutOffAlert(send *Send) {
	for _, item := range send.Items {
		if item.Alert.ID == s.watch.cutOffID {
			send.Items = []Item{item}
			send.delayAfter = s.times.Clear // give the members time to show that they are healthy
			return
		}
	}
}

// countUnmentioned returns the number of active alerts that are not among the items of a message.
func countUnmentioned(w *world.World, notices []record.Notice, items []Item) int {
	active := map[string]bool{}
	for _, notice := range notices {
		if notice.Active && !mayBePartitionArtifact(w, notice) {
			active[notice.Alert.ID] = true
		}
	}

	for _, item := range items {
		delete(active, item.Alert.ID)
	}
	return len(active)
}

// announcesReceiverDown reports whether the item announces that the given receiver is down. Such an item is not sent to that receiver,
// because it would be false on arrival.
func announcesReceiverDown(item Item, r *record.Receiver) bool {
	return !item.Resolved && item.Alert.Kind == api.AlertReceiverDown && item.Alert.About == "receiver "+r.Name
}
