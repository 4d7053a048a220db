package status_test

import (
	"testing"

	"github.com/exitae337/orchestergo/peer/core/status"
)

func TestPendingReasonUsesLowestSlotWithReason(t *testing.T) {
	soon := status.Pending{Preparation: "n2 is pulling the image", Epoch: 1}
	unplaced := status.Pending{Why: "no capacity"}
	staying := status.Pending{Why: "cannot move", Epoch: 1}

	tests := []struct {
		name    string
		pending map[int]status.Pending
		want    string
	}{
		{"no slots", nil, ""},
		{"only Preparation", map[int]status.Pending{0: soon}, ""},
		{"lowest slot has a reason", map[int]status.Pending{0: staying, 1: unplaced}, "web.0 cannot move"},
		{"lowest slot has only Preparation", map[int]status.Pending{0: soon, 2: unplaced, 10: staying}, "web.2: no capacity"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if got := status.PendingReason("web", test.pending); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
