package timing

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestAlignPause(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct{ elapsed, period, want time.Duration }{
		{0, 1000 * ms, 1000 * ms}, {7003 * ms, 500 * ms, 497 * ms}, {7800 * ms, 5000 * ms, 5200 * ms}, {7003 * ms, 100 * ms, 100 * ms},
	} {
		if got := alignPause(tt.elapsed, tt.period); got != tt.want {
			t.Errorf("a period of %s after %s: got %s, want %s", tt.period, tt.elapsed, got, tt.want)
		}
	}
}

func TestTickerKeepsItsPhase(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		began := time.Now()
		ticker := NewTicker(time.Second)
		defer ticker.Stop()

		var got []string
		for _, work := range []time.Duration{0, 300 * time.Millisecond, 2500 * time.Millisecond, 0} {
			ticker.C() // as when another case of a select wins
			time.Sleep(work)
			<-ticker.C()
			got = append(got, time.Since(began).String())
		}
		if want := []string{"1s", "2s", "4.5s", "5s"}; !slices.Equal(got, want) {
			t.Errorf("got ticks after %v, want %v", got, want)
		}
	})
}
