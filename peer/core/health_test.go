package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

// TestHealthIsRecorded follows the record of a slot through the checks of two containers.
func TestHealthIsRecorded(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	c, _, job := aCore(t, now, new([]members.Member))
	award := bidding.Award{Wire: wire.MaxVersion, Boot: "b2", Seq: 1, Slots: []bidding.AwardSlot{{Epoch: 1}}}
	if accepted, refusals := c.Accept("b", award, job, nil, now); len(accepted) != 1 {
		t.Fatalf("the node refuses the slot: %+v", refusals)
	}
	k := record.SlotKey{Job: "web", Incarnation: int64(job.Stamp.Major)}
	container := runtime.Container{ID: "c1", State: runtime.Running, StartedAt: now}
	for i, step := range []struct {
		id        string
		health    runtime.Health
		report    string
		want      runtime.Health
		wantSays  string
		healthyAt int // seconds, or -1 if it has not been healthy
		writes    int
	}{
		{"c1", runtime.HealthStarting, "refused", runtime.HealthStarting, "", -1, 1},
		{"c1", runtime.HealthStarting, "503", runtime.HealthStarting, "", -1, 0},
		{"c1", runtime.Healthy, "", runtime.Healthy, "", 2, 1},
		{"c1", runtime.Healthy, "503", runtime.Healthy, "", 2, 0},
		{"c1", runtime.HealthStarting, "", runtime.Healthy, "", 2, 0},
		{"c1", runtime.Unhealthy, "503", runtime.Unhealthy, "503", 2, 1},
		{"c1", runtime.Unhealthy, "504", runtime.Unhealthy, "503", 2, 0},
		{"c2", runtime.HealthStarting, "", runtime.HealthStarting, "", -1, 1},
		{"c2", runtime.Healthy, "", runtime.Healthy, "", 8, 1},
		{"c3", runtime.HealthStarting, "", runtime.HealthStarting, "", -1, 1},
		{"c3", "", "out of reach", "", "out of reach", -1, 1}, // the node cannot check it
		{"c3", "", "out of reach", "", "out of reach", -1, 0},
	} {
		before := c.Slot(k).Stamp.Minor
		container.ID, container.Health, container.HealthReport = step.id, step.health, step.report
		c.Report(action.Report{Key: k, Epoch: 1, State: api.Running, Container: &container}, now.Add(time.Duration(i)*time.Second))
		var healthy time.Time
		if step.healthyAt >= 0 {
			healthy = now.Add(time.Duration(step.healthyAt) * time.Second)
		}
		a := c.Slot(k)
		if a.Health != step.want || a.HealthReport != step.wantSays ||
			!a.HealthyAt.Equal(healthy) || int(a.Stamp.Minor-before) != step.writes {
			t.Errorf("step %d: got %s (%s) since %s after %d writes, want %+v",
				i, a.Health, a.HealthReport, a.HealthyAt, a.Stamp.Minor-before, step)
		}
	}
	c.Starting(action.Start{Key: k, Epoch: 1, Restarts: 1}, now)
	if a := c.Slot(k); a.Health != "" || !a.HealthyAt.IsZero() {
		t.Errorf("while it starts again, it is %s since %s, want no health", a.Health, a.HealthyAt)
	}
}
