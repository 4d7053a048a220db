package events

import (
	"testing"

	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestANewHistoryExaminesFewOthers(t *testing.T) {
	const before = 2 * historiesKept
	tracker := NewTracker(TrackerConfig{})
	for slot := range before {
		tracker.slots[record.SlotKey{Job: "web", Slot: slot}] = &slotHistory{}
	}

	// Each history that is examined can be dropped here.
	tracker.history(record.SlotKey{Job: "new"})
	if got := before + 1 - len(tracker.slots); got != evictionTries {
		t.Errorf("examined %d histories, want %d", got, evictionTries)
	}
}
