package notifications

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// probe is the alert that is sent in place of a rejected message. It tells the reader where to look, and its delivery proves that the
// receiver works.
var probe = api.Alert{
	ID:      "rejected",
	Kind:    "rejected",
	About:   "this receiver",
	Command: "orch status",
	Message: "this receiver rejected a message and may miss alerts",
}

// A rejection tracks the recovery after a receiver has rejected a message, until nothing is left to send. The rejected alerts are held back
// until the receiver accepts another message, and are then retried in smaller batches. The zero value means that nothing was rejected.
type rejection struct {
	held  map[string]bool // the ids of the alerts that are held back
	limit int             // the maximum number of items per message; 0 until the receiver accepts one
}

// choose selects which of the due items go into the next message, taking earlier rejections by the receiver into account. It may modify the
// slice.
func (r *rejection) choose(due []Item, now time.Time) []Item {
	if len(due) == 0 {
		*r = rejection{}
		return nil
	}

	// The receiver is known to work, so retry in batches of limited size.
	if r.limit > 0 {
		return due[:min(len(due), r.limit)]
	}

	others := slices.DeleteFunc(due, func(item Item) bool { return r.held[item.Alert.ID] })
	if len(others) > 0 {
		return others
	}

	// Only rejected items are left. Send a probe to find out whether the receiver accepts anything.
	item := Item{Alert: probe, Occurrences: 1}
	item.Alert.Since = recordTime(now)
	return []Item{item}
}

// noteAccepted records that the receiver accepted a message with the given items. The first success after a rejection releases the held
// alerts. After that, each full batch raises the batch limit by one.
func (r *rejection) noteAccepted(items []Item) {
	if r.held != nil {
		*r = rejection{limit: len(r.held) + len(items)}
	} else if r.limit == len(items) {
		r.limit++
	}
}

// noteRejected records that the webhook rejected a message. If the webhook is known to accept other messages, it halves
// the batch size and returns true. Otherwise it holds the items back until another message succeeds.
func (r *rejection) noteRejected(items []Item) (works bool) {
	if r.limit > 0 {
		r.limit = max(len(items)/2, 1)
		return true
	}

	if r.held == nil {
		r.held = map[string]bool{}
	}
	for _, item := range items {
		r.held[item.Alert.ID] = true
	}
	return false
}
