package bidding

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

func TestRivalPause(t *testing.T) {
	left := func(d time.Duration) *api.Refusal { return rivalRefusal(SlotView{Rival: "n1", RivalFor: d}) }
	for _, tt := range []struct {
		name     string
		refusals []*api.Refusal
		want     time.Duration
	}{
		{"no rival", []*api.Refusal{refuseTemporarily(time.Minute, CodeExcluded, "failed")}, 0},
		{"the latest call counts", []*api.Refusal{left(3 * time.Second), left(2 * time.Second)}, 3 * time.Second},
		{"expired since the bid", []*api.Refusal{left(-time.Second)}, time.Millisecond},
		{"one second left", []*api.Refusal{left(time.Second)}, time.Second},
	} {
		var slot UnplacedSlot
		for _, refusal := range tt.refusals {
			slot.Refusals = append(slot.Refusals, NodeRefusal{Refusal: *refusal})
		}
		result := Result{Unplaced: []UnplacedSlot{slot}}
		if got, _ := result.RivalPause(); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
