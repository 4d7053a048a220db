package notifications

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// probe is the alert that takes the place of a rejected message. It tells the reader where to look, and the sender that the receiver works.
var probe = api.Alert{
	ID: "rejected", Kind: "rejected", About: "this receiver", Command: "orch status",
	Message: "this receiver rejected a message and may miss alerts",
}

// A rejection is what a sender remembers from when a receiver rejects a message until nothing is left to say. The zero value is none.
type rejection struct {
	held  map[string]bool // the ids of the alerts that wait until the receiver has taken another message
	limit int             // once it has, how many items a message may have; before, 0
}

// choose returns the items of the next message, given those that are due. It may change due.
func (r *rejection) choose(due []Item, now time.Time) []Item {
	if len(due) == 0 {
		*r = rejection{}
		return nil
	}
	if r.limit > 0 {
		return due[:min(len(due), r.limit)]
	}
	if others := slices.DeleteFunc(due, func(item Item) bool { return r.held[item.Alert.ID] }); len(others) > 0 {
		return others
	}
	item := Item{Alert: probe, Times: 1}
	item.Alert.Since = wall(now)
	return []Item{item}
}

// taken notes that the receiver has taken a message with these items.
func (r *rejection) taken(items []Item) {
	if r.held != nil {
		*r = rejection{limit: len(r.held) + len(items)}
	} else if r.limit == len(items) {
		r.limit++
	}
}

// rejected notes that the receiver has rejected a message with these items, and reports whether it is known to take others.
func (r *rejection) rejected(items []Item) (works bool) {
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
