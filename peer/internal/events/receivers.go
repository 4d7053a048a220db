package events

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// receiverEvent returns the event that a receiver of notifications was added, turned on or off, or removed.
func receiverEvent(before, after *record.Receiver) (e api.Event) {
	what := "receiver " + after.Name
	switch {
	case after.Removed && (before == nil || !before.Removed):
		e.Type, e.Message = api.EventReceiverRemoved, what+" removed"
	case after.Removed:
		return e
	case before == nil || before.Stamp.Major != after.Stamp.Major:
		e.Type, e.Message = api.EventReceiverSet, what+" added"
	case after.Off && !before.Off:
		e.Type, e.Message = api.EventReceiverSet, what+" turned off"
	case before.Off && !after.Off:
		e.Type, e.Message = api.EventReceiverSet, what+" turned on"
	default:
		return e
	}
	e.UID = UID(e.Type, after.Name, after.Stamp)
	return e
}
