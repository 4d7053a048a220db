package volumes_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func TestGroupsForLastUpdate(t *testing.T) {
	for name, tt := range map[string]struct {
		copies int
		down   []string
		want   []string
	}{
		"no copies":            {copies: 0},
		"a copy is up":         {copies: 1, want: []string{"data"}},
		"the copy is down":     {copies: 1, down: []string{"n2"}},
		"another node is down": {copies: 1, down: []string{"n4"}, want: []string{"data"}},
		"one of two is down":   {copies: 2, down: []string{"n2"}, want: []string{"data"}},
		"both copies are down": {copies: 2, down: []string{"n2", "n3"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewPrimary(t, tt.copies, nil)
			c.Pass(time.Minute)
			for _, node := range tt.down {
				c.SetAway(node)
			}
			c.Pass(10 * time.Second)

			var got []string
			for _, group := range c.Volumes.GroupsForLastUpdate(c.Now) {
				got = append(got, group.Volumes...)
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
}

func TestLastUpdateNeedsThePrimarysData(t *testing.T) {
	for name, tt := range map[string]struct {
		lost        []string
		wantUpdates int
	}{
		"the volume exists":  {wantUpdates: 1},
		"the volume is gone": {lost: []string{"data"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewPrimary(t, 1, nil)
			c.Pass(time.Minute)
			c.Found.Lost = tt.lost
			c.Updates = 0

			c.CarryOut(c.Volumes.SendLastUpdate(c.Volumes.GroupsForLastUpdate(c.Now)[0]))
			if c.Updates != tt.wantUpdates {
				t.Errorf("got %d updates, want %d", c.Updates, tt.wantUpdates)
			}
		})
	}
}
