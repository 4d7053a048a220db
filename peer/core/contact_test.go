package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
)

// A node is away from when it was found dead, also after gossip has confirmed that. If it comes back, its next absence counts anew.
func TestAbsenceCountsFromTheFirstSign(t *testing.T) {
	began := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	others := []members.Member{{ID: "b", Boot: "b1", Status: members.Alive}}
	c, _, _ := coreOf(t, "a", began, &others)
	for _, step := range []struct {
		at, want time.Duration
		status   members.Status
		dead     string
	}{
		{1 * time.Second, 1 * time.Second, members.Alive, "connection refused"},
		{7 * time.Second, 1 * time.Second, members.Failed, ""},
		{9 * time.Second, 9 * time.Second, members.Alive, ""},
		{12 * time.Second, 12 * time.Second, members.Failed, ""},
	} {
		now := began.Add(step.at)
		others[0].Status, others[0].Since, others[0].Tags = step.status, now, map[string]string{"dead": step.dead}
		turn(c, now)
		if got := c.World(now).Node("b").AbsentSince.Sub(began); got != step.want {
			t.Errorf("after %s: it is away since %s, want %s", step.at, got, step.want)
		}
	}
}
