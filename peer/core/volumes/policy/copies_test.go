package policy_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

func TestSlowCopyIsReadForAnHour(t *testing.T) {
	c := nodetest.NewPrimary(t, 1, nil)
	c.Pass(time.Minute)
	for age, want := range map[time.Duration]bool{time.Minute: false, time.Hour: false, 2 * time.Hour: true} {
		if got := policy.Copies(c.World(c.Now)).WhyTooOld("data", c.Now.Add(-age)); (got != nil) != want {
			t.Errorf("at the age of %s: got %q, want a refusal: %t", age, got, want)
		}
	}
}
