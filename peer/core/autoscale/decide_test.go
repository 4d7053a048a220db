package autoscale_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/autoscale"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// A service has the arguments of Decide.
type service struct {
	world   *world.World
	job     *record.Job
	history autoscale.History
	turn    int
}

// newService returns a job that may have 2 to 20 tasks, each with a target of 100. Its six tasks
// have been measured for a whole window, with these total uses.
func newService(t *testing.T, uses []api.CPUs) *service {
	node := nodetest.NewServiceNode(t, nodetest.Now)
	job := node.AddJob("shop", "", func(spec *api.Job) { spec.Replicas = 6 })
	for slot := range 6 {
		node.Runs(job, "d", func(task *record.Assignment) { task.Key.Slot = slot })
	}
	job.Spec.Replicas = 2
	job.Spec.Autoscale = api.Autoscale{Max: 20, CPU: 100}
	job.Scaling.Initial = 6

	s := &service{world: node.World(node.Now), job: job}
	for _, member := range s.world.Nodes {
		member.Member = true
	}

	s.history.Since = node.Now.Add(-autoscale.Window)
	for _, use := range uses {
		s.history.Loads = append(s.history.Loads, autoscale.Load{AtLeast: use, AtMost: use, Measured: 6})
	}
	return s
}

func (s *service) firstTask() *record.Assignment { return s.world.AssignmentOf(s.job.Slot(0)) }

func TestDecide(t *testing.T) {
	type uses = []api.CPUs
	secondTurn := func(s *service) { s.turn = 1 }
	maxSix := func(s *service) { s.job.Spec.Autoscale.Max = 6 }
	mostlyNewTasks := func(s *service) { s.history.Loads[0].AtLeast = 100 }
	unhealthy := func(s *service) { s.firstTask().Health = runtime.Unhealthy }
	busiest := func(use api.CPUs, slots ...int) func(*service) {
		return func(s *service) {
			s.job.Spec.Replicas = 6
			for i, slot := range slots {
				s.history.Loads[i].Busiest = slot
				s.history.Loads[i].BusiestUse = use
			}
		}
	}
	obstacles := map[reason.Code]autoscale.Obstacle{
		reason.ScaleAtMaximum:  autoscale.AtMaximum,
		reason.ScaleAwaitsNode: autoscale.Pending,
		reason.ScaleUnmeasured: autoscale.Unmeasured,
		reason.ScaleWarmsUp:    autoscale.Uncounted,
		reason.ScaleUneven:     autoscale.Uneven,
	}

	for _, tt := range []struct {
		name   string
		uses   uses
		change func(*service)
		want   int
		why    reason.Code
	}{
		{"within the tolerance", uses{660, 660}, nil, 6, reason.ScaleFits},
		{"above the tolerance", uses{661, 661}, nil, 7, reason.ScalingUp},
		{"near a CPU limit", uses{640, 640}, func(s *service) { s.job.Spec.Limits.CPUs = 110 }, 7, reason.ScalingUp},
		{"one high reading", uses{900, 600, 900}, nil, 6, reason.ScaleAwaitsReading},
		{"an increase follows the latest reading", uses{1100, 800}, nil, 8, reason.ScalingUp},
		{"the second node waits for a reading", uses{900, 900}, secondTurn, 6, reason.ScaleAwaitsReading},
		{"the second node increases", uses{900, 900, 900}, secondTurn, 9, reason.ScalingUp},
		{"a large job at most doubles", uses{5000, 5000}, nil, 12, reason.ScalingUp},
		{"a small job gains at most four", uses{5000, 5000}, func(s *service) { s.job.Scaling.Initial = 2 }, 6, reason.ScalingUp},
		{"at the maximum", uses{900, 900}, maxSix, 6, reason.ScaleAtMaximum},
		{"a task has no node", uses{900, 900}, func(s *service) { s.job.Scaling.Initial = 7 }, 7, reason.ScaleAwaitsNode},
		{"high only with new tasks", uses{900}, mostlyNewTasks, 6, reason.ScaleWarmsUp},

		{"one task has all the load", uses{200, 200, 200}, busiest(190, 1, 1, 1), 6, reason.ScaleUneven},
		{"the only busy task keeps up", uses{130, 130, 130}, busiest(120, 1, 1, 1), 6, reason.ScaleAtMinimum},
		{"the tasks take turns", uses{200, 200, 200}, busiest(190, 1, 2, 1), 6, reason.ScaleAtMinimum},
		{"the other tasks work too", uses{600, 600, 600}, busiest(190, 1, 1, 1), 6, reason.ScaleFits},

		{"a decrease follows the peak", uses{100, 350, 100}, nil, 4, reason.ScalingDown},
		{"a decrease stops at the minimum", uses{0}, nil, 2, reason.ScalingDown},
		{"at the minimum", uses{0}, func(s *service) { s.job.Spec.Replicas = 6 }, 6, reason.ScaleAtMinimum},
		{"the peak needs all tasks", uses{510, 100}, nil, 6, reason.ScaleRecentPeak},
		{"before the window ends", uses{100}, func(s *service) { s.world.Now = s.world.Now.Add(-time.Second) }, 6, reason.ScaleAwaitsWindow},
		{"the second node has a longer window", uses{100}, secondTurn, 6, reason.ScaleAwaitsWindow},
		{"low only without new tasks", uses{600}, mostlyNewTasks, 6, reason.ScaleMayBeNeeded},
		{"a reading is missing", uses{100}, func(s *service) { s.history.Loads[0].Missing = 1 }, 6, reason.ScaleUnmeasured},
		{"no task is measured", uses{0}, func(s *service) { s.history.Loads[0].Measured = 0 }, 6, reason.ScaleNoTasks},
		{"half of the nodes are down", uses{100}, func(s *service) { s.world.Nodes["b"].Alive = false }, 6, reason.ScaleInMinority},
		{"during an update", uses{100}, func(s *service) { s.firstTask().Hash = "old" }, 6, reason.ScaleUpdating},
		{"an unhealthy task does not count", uses{300}, unhealthy, 4, reason.ScalingDown},
		{"all healthy tasks are needed", uses{500}, unhealthy, 6, reason.ScaleKeepsHealthy},
	} {
		s := newService(t, tt.uses)
		if tt.change != nil {
			tt.change(s)
		}

		got := autoscale.Decide(s.world, s.job, &s.history, s.turn)
		if got.Tasks != tt.want || !got.Why.Is(tt.why) || got.Obstacle != obstacles[tt.why] {
			t.Errorf("%s: got %+v, want %d tasks, reason %q and obstacle %q", tt.name, got, tt.want, tt.why, obstacles[tt.why])
		}
	}
}
