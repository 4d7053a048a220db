package pathmtu

import (
	"context"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestMeasure(t *testing.T) {
	for name, c := range map[string]struct {
		fits      mss
		roundTrip time.Duration
		lostFirst int // large probes that are lost by chance
		want      mss // 0 for an error
	}{
		"sound":           {fits: fullSize, want: fullSize},
		"slow":            {fits: fullSize, roundTrip: 5 * time.Second, want: fullSize},
		"two are lost":    {fits: fullSize, lostFirst: 2, want: fullSize},
		"PPPoE":           {fits: 1452, want: safeSize},
		"narrow and slow": {fits: 1452, roundTrip: 2 * time.Second, want: safeSize},
		"very narrow":     {fits: 900, want: leastSize},
		"frozen node":     {},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			got, err := measure(t.Context(), func(_ context.Context, size mss, answered func()) error {
				if size > leastSize && c.lostFirst > 0 {
					c.lostFirst--
				} else if size <= c.fits {
					time.AfterFunc(c.roundTrip, answered)
				}
				return nil
			})
			if err != nil {
				got = 0
			}
			if got != c.want {
				t.Errorf("%s: got %d, %v, want %d", name, got, err, c.want)
			}
		})
	}
}
