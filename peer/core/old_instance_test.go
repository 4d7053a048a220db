package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// An unhealthy old instance is stopped if it has been healthy since its start, even if the record
// of its replacement does not show that.
func TestOldInstanceBecomesHealthyDuringUpdate(t *testing.T) {
	for _, tt := range []struct {
		name      string
		policy    string
		before    runtime.Health
		restarted bool
		want      bool
	}{
		{"was healthy", "always", runtime.Healthy, false, true},
		{"was never healthy", "always", runtime.HealthStarting, false, false},
		{"was healthy before its restart", "always", runtime.Healthy, true, false},
		{"would not be restarted", "no", runtime.Healthy, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newHealing(t)
			h.spec.Restart.Policy = tt.policy
			h.held.Health = tt.before
			h.other.State = api.Starting
			h.other.OldInstance = &record.OldInstance{Epoch: 2, Node: h.mine.Owner(), ContainerID: "c2", StartedAt: h.Now}
			h.heal()

			h.held.Health = runtime.Unhealthy
			if tt.restarted {
				h.held.StartedAt = h.Now
			}
			h.Machine.SetContainers([]action.Container{h.held}, nil, h.Now)

			if got := containsStop(nodetest.Tick(h.Core, h.Now.Add(time.Second))); got != tt.want {
				t.Errorf("the old instance is stopped: got %v, want %v", got, tt.want)
			}
		})
	}
}

func containsStop(actions []action.Action) bool {
	for _, act := range actions {
		if _, ok := act.(action.Stop); ok {
			return true
		}
	}
	return false
}
