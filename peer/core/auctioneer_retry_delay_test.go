package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestRepairAwaitsALateVerdictWithoutBackoff(t *testing.T) {
	const seesOwner, isFull = bidding.CodeAfterStop + " ", bidding.CodeNoRoom + " "
	for refusals, want := range map[string]time.Duration{
		strings.Repeat(seesOwner, 10):         500 * time.Millisecond,
		strings.Repeat(seesOwner, 12):         2 * time.Second,
		strings.Repeat(seesOwner, 9) + isFull: time.Second,
		strings.Repeat(isFull, 3):             4 * time.Second,
	} {
		var vacancy world.Vacancy
		now := time.Unix(1, 0)
		for code := range strings.FieldsSeq(refusals) {
			unplaced := bidding.UnplacedSlot{Refusals: []bidding.NodeRefusal{{Refusal: api.Refusal{Code: code}}}}
			core.ScheduleRetry(&vacancy, unplaced, "auction", 1, now)
		}
		if got := vacancy.RetryAt.Sub(now); got != want {
			t.Errorf("after %s: got %v, want %v", refusals, got, want)
		}
	}
}
