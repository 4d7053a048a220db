package world_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestDescribePortHolder(t *testing.T) {
	now := time.Now()
	s := nodetest.NewServiceNode(t, now)
	job := s.AddJob("shop-web", "shop", func(j *api.Job) { j.Ports = []api.Port{{Published: 80, Target: 80}} })
	s.Runs(job, "b", func(*record.Assignment) {})

	w := s.Core.World(now)
	node := w.AssignmentOf(job.Slot(0)).Owner()
	if got := w.DescribePortHolder(node, 80); !strings.Contains(got, "job shop-web publishes host port 80") {
		t.Errorf("got %q, want the name of the job", got)
	}
	if got := w.DescribePortHolder(node, 443) + w.DescribePortHolder("other", 80); got != "" {
		t.Errorf("for another port or node: got %q, want nothing", got)
	}
}
