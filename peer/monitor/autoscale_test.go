package monitor_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

func TestAutoscaleFollowsTheLoad(t *testing.T) {
	onSite(t, 3, func(t *testing.T, s *site) {
		events := s.ReplayOf(s.Nodes[2])
		etag := s.stored().ETag

		s.demand = 3
		s.reaches(6, 16*time.Second)
		s.demand = 9
		s.reaches(8, 46*time.Second)
		s.explains("at the maximum")

		s.demand = 0
		s.stays(8, 285*time.Second)
		s.reaches(2, 35*time.Second)

		if got := s.stored().ETag; got != etag {
			t.Errorf("got the ETag %s, want %s as before", got, etag)
		}
		got := strings.Join(events.Has(api.EventJobScaled), "\n")
		for _, want := range []string{"web scaled up from 2 to 6", "web scaled up from 6 to", "web scaled down from 8 to"} {
			if strings.Count(got, want) != 1 {
				t.Errorf("got the events\n%s\nwant %q once", got, want)
			}
		}
	})
}

func TestAutoscaleWritesNothingAtSteadyLoad(t *testing.T) {
	onSite(t, 2, func(t *testing.T, s *site) {
		s.growTo(4)
		s.stays(4, 3*time.Minute)

		before := s.Nodes[0].Agent.Dump()
		for _, demand := range []float64{2.1, 1.9, 1.9, 2.1} {
			s.demand = demand
			s.stays(4, 3*time.Minute)
		}
		if got := s.Nodes[0].Agent.Dump(); !slices.Equal(got, before) {
			t.Errorf("got the table\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(before, "\n"))
		}
	})
}

func TestAutoscaleSurvivesItsDecider(t *testing.T) {
	for name, fault := range map[string]func(*site, *peertest.Node){
		"crash":       func(s *site, n *peertest.Node) { s.Crash(n) },
		"unplugged":   func(s *site, n *peertest.Node) { s.Split([]*peertest.Node{n}) },
		"only gossip": func(_ *site, n *peertest.Node) { n.Agent.Mute(true) },
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, 3, func(_ *testing.T, s *site) {
				decider := s.Coordinator(s.Nodes[0], "web")
				s.served = s.Rest(decider)
				s.demand = 3
				fault(s, decider)
				s.await(25*time.Second, "more tasks", func() bool { return s.wanted() > 2 })
			})
		})
	}
}

func TestAutoscaleKeepsTheCountThroughUpdates(t *testing.T) {
	onSite(t, 2, func(t *testing.T, s *site) {
		s.growTo(6)
		if got := s.deploy("v2").Status.Wanted; got != 6 {
			t.Errorf("got %d tasks in the response, want 6", got)
		}
		s.stays(6, 2*time.Minute)

		s.deploy("crash")
		s.stays(6, time.Minute)
		s.await(time.Minute, "a rollback", func() bool { return s.stored().RolledBack != nil })
		s.reaches(6, time.Minute)

		// A deploy stops a service for its pre_start steps.
		s.demand = 0
		s.StopJob(s.Nodes[0], "web")
		s.reaches(0, time.Minute)
		s.Did(s.Nodes[0].Agent.Restart(t.Context(), "web", api.WriteOptions{}))
		s.reaches(6, time.Minute)

		s.Restart(s.Nodes...)
		s.Settle(time.Minute, s.Nodes...)
		s.stays(6, 20*time.Second)
	})
}

func TestAutoscaleForgetsOldCounts(t *testing.T) {
	for name, reset := range map[string]func(*site){
		"removed":        func(s *site) { s.RemoveJob(s.Nodes[0], "web") },
		"scaled to zero": func(s *site) { s.Scale(s.Nodes[0], "web", 0) },
		"turned off":     func(s *site) { s.Put(s.Nodes[0], peertest.Service("web", 2), api.WriteOptions{}) },
		"lower maximum": func(s *site) {
			limited := s.job
			limited.Autoscale.Max = 2
			s.Put(s.Nodes[0], limited, api.WriteOptions{})
			s.stays(2, 10*time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, 1, func(_ *testing.T, s *site) {
				s.growTo(6)
				s.demand = 0
				s.stays(6, 10*time.Second)

				reset(s)
				s.deploy("run")
				s.stays(2, 45*time.Second)
				s.growTo(4)
			})
		})
	}
}

func TestAutoscaleIgnoresStartsAndBursts(t *testing.T) {
	peertest.Short(t)
	onSite(t, 1, func(_ *testing.T, s *site) {
		s.demand = 0
		s.deploy("compile")
		s.stays(2, 2*time.Minute)

		// The burst can make one reading high, but not two.
		s.demand = 10
		s.stays(2, time.Second)
		s.demand = 0
		s.stays(2, 20*time.Second)

		s.growTo(4)
		s.stays(4, time.Minute)
	})
}

func TestAutoscaleAtACanary(t *testing.T) {
	onSite(t, 1, func(t *testing.T, s *site) {
		s.job.Update.Canary = 1
		canary := s.deploy("v2").Template
		s.stays(2, time.Minute)

		s.growTo(4)
		for _, c := range s.Nodes[0].Containers() {
			if got, want := c.Labels.TemplateHash == canary, c.Labels.Slot == 0; got != want {
				t.Errorf("%s has the new version: got %t, want %t", c.Labels.Task(), got, want)
			}
		}

		s.demand = 0
		s.stays(4, 6*time.Minute)
		s.explains("during an update")
	})
}

func TestAutoscaleKeepsNeededTasksWhileOneIsDown(t *testing.T) {
	onSite(t, 1, func(t *testing.T, s *site) {
		s.growTo(4)
		s.demand = 0.9
		s.set(&s.broken, true)
		for _, c := range s.Nodes[0].Containers() {
			if c.Labels.Slot == 0 {
				s.Did(nil, s.Nodes[0].Engine.Stop(t.Context(), c.ID, 0))
			}
		}

		s.await(6*time.Minute, "one task fewer", func() bool { return s.wanted() == 3 })
		s.stays(3, 2*time.Minute)
		s.Holds("two tasks still serve", peertest.Running(2, "web", s.Nodes...))
		s.explains("a healthy task would stop")

		s.set(&s.broken, false)
		s.reaches(2, 10*time.Minute)
	})
}

func TestAutoscaleSurvivesAnIdleMinority(t *testing.T) {
	onSite(t, 3, func(t *testing.T, s *site) {
		s.growTo(4)
		s.Settle(time.Minute, s.Nodes...)
		idle := s.Coordinator(s.Nodes[0], "web")
		s.served = s.Rest(idle)
		s.Split([]*peertest.Node{idle})
		s.stays(4, time.Minute)

		want := s.deploy("v2").ETag
		s.demand = 5
		s.reaches(8, 3*time.Minute)
		s.stays(8, 8*time.Minute)

		s.Heal()
		s.stays(8, time.Minute)
		s.Settle(3*time.Minute, s.Nodes...)
		if got := s.stored().ETag; got != want {
			t.Errorf("got the version %s, want %s", got, want)
		}
	})
}

func TestAutoscaleAlertsWhenStuck(t *testing.T) {
	for name, tt := range map[string]struct {
		tasks   int
		begin   func(*site)
		message string
	}{
		"maximum": {8, func(s *site) { s.demand = 9 }, "maximum of 8"},
		"no node": {6, func(s *site) {
			s.job.MaxPerNode = 1
			s.deploy("run")
			s.demand = 9
		}, "waiting for a node"},
		"uneven": {2, func(s *site) { s.served = s.Nodes[:1] }, "use a domain"},
		"no reading": {4, func(s *site) {
			s.growTo(4)
			s.set(&s.unmeasured, true)
			s.demand = 0
		}, "unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, 2, func(t *testing.T, s *site) {
				tt.begin(s)
				s.await(time.Minute, "more tasks", func() bool { return s.wanted() == tt.tasks })
				s.stays(tt.tasks, 9*time.Minute)
				if s.isStuck(s.Nodes[0], "") {
					t.Error("got an alert after 9 minutes, want it after 10")
				}
				for _, n := range s.Nodes {
					s.await(3*time.Minute, "an alert", func() bool { return s.isStuck(n, tt.message) })
				}

				s.demand = 1
				s.served = s.Nodes
				s.set(&s.unmeasured, false)
				s.await(2*time.Minute, "no alert", func() bool { return !s.isStuck(s.Nodes[0], "") })
			})
		})
	}
}

func TestAutoscaleWithoutCapacityBlocksNoUpdate(t *testing.T) {
	onSite(t, 1, func(_ *testing.T, s *site) {
		s.job.MaxPerNode = 2
		s.deploy("run")
		s.demand = 3
		s.await(time.Minute, "pending tasks", func() bool { return s.wanted() == 6 })

		template := s.deploy("v2").Template
		isOld := func(c runtime.Container) bool { return c.Labels.TemplateHash != template }
		s.await(2*time.Minute, "the update", func() bool { return !slices.ContainsFunc(s.Nodes[0].Containers(), isOld) })

		s.job.Update.Paused = true
		s.deploy("v3")
		s.demand = 0
		s.reaches(2, 6*time.Minute)
	})
}

func TestAutoscaleWithALimitNearTheTarget(t *testing.T) {
	onSite(t, 1, func(_ *testing.T, s *site) {
		s.job.Limits.CPUs = 540
		s.deploy("run")
		s.demand = 2 * 0.54
		s.reaches(3, 2*time.Minute)
	})
}

func TestAutoscaleAlertsIfBusyTasksAreNotCounted(t *testing.T) {
	onSite(t, 2, func(t *testing.T, s *site) {
		s.demand = 0
		s.job.Update.FailureAction = api.FailurePause
		s.deploy("choke")
		s.stays(2, time.Minute)

		s.demand = 9
		s.await(15*time.Minute, "an alert", func() bool { return s.isStuck(s.Nodes[0], "may be overloaded") })

		s.demand = 0.5
		s.deploy("run")
		s.await(4*time.Minute, "no alert", func() bool { return !s.isStuck(s.Nodes[0], "") })
	})
}
