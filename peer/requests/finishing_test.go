package requests_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A spreading is a cluster in which one of two busy replicas has just moved from source to target.
type spreading struct {
	*peertest.Cluster
	source, target *peertest.Node
	idle           atomic.Bool
}

func withSpreading(t *testing.T, options peertest.Options, test func(*spreading)) {
	options.Nodes = 2
	peertest.Test(t, options, func(_ *testing.T, c *peertest.Cluster) {
		s := &spreading{Cluster: c, source: c.Nodes[0], target: c.Nodes[1]}
		c.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) {
			cfg.HasBusyConnections = func(string) bool { return !s.idle.Load() }
		})
		c.Script(fake.Behaviour{StopTakes: 3 * time.Second})

		runAround(c, s.target, sized("web", 2, 3))
		c.Within(2*time.Minute, "a replica moves", peertest.Running(1, "web", s.target))
		c.Pass(30 * time.Second)
		test(s)
	})
}

func (s *spreading) wantFinishing() {
	s.T.Helper()
	s.Holds("the old instance runs", peertest.Running(2, "web", s.source))
}

func (s *spreading) wantStop() {
	s.T.Helper()
	s.Within(10*time.Second, "the old instance stops", peertest.Running(1, "web", s.source))
}

func TestSpreadWaitsForBusyConnections(t *testing.T) {
	for name, endWait := range map[string]func(*spreading){
		"they become idle": func(s *spreading) { s.idle.Store(true) },
		"a drain":          func(s *spreading) { s.Did(s.source.Agent.DrainNode(s.T.Context(), "self", api.Draining{})) },
		"it turns unhealthy": func(s *spreading) {
			containers, err := s.source.Engine.List(s.T.Context())
			testkit.Must(s.T, err)
			for _, container := range containers {
				if s.OwnerOf(fmt.Sprint("web.", container.Labels.Slot)) == s.target {
					s.source.Engine.SetHealth(container.ID, runtime.Unhealthy, "status 500")
				}
			}
		},
		"ten minutes": func(s *spreading) {
			s.Pass(9*time.Minute + 30*time.Second)
			s.wantFinishing()
			if alerts, err := s.source.Agent.Alerts(s.T.Context()); err != nil || len(alerts) > 0 {
				s.T.Errorf("got the alerts %+v and the error %v during the wait, want none", alerts, err)
			}
			s.Pass(10 * time.Second)
		},
		"a change to the job": func(s *spreading) {
			job := sized("web", 2, 3)
			job.MaxPerNode = 5
			s.Put(s.target, job, api.WriteOptions{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSpreading(t, peertest.Options{}, func(s *spreading) {
				s.wantFinishing()
				endWait(s)
				s.wantStop()
			})
		})
	}
}

func TestFinishingInstanceYieldsItsCapacity(t *testing.T) {
	withSpreading(t, peertest.Options{}, func(s *spreading) {
		s.Submit(s.source, sized("first", 1, 4))
		s.Within(5*time.Second, "a task that fits elsewhere runs there", peertest.Running(1, "first", s.target))
		s.Pass(10 * time.Second)
		s.wantFinishing()

		s.Submit(s.target, sized("second", 1, 4))
		s.Says("second.0", func(task api.Task) bool { return task.ReasonCode == api.ReasonAwaitsRoom })
		s.Within(10*time.Second, "a task that fits nowhere else runs", peertest.Running(1, "second", s.source))
		s.Holds("the old instance has stopped first", peertest.Running(1, "web", s.source))
	})
}

func TestFinishingInstanceDoesNotBlockItsSlot(t *testing.T) {
	withSpreading(t, peertest.Options{}, func(s *spreading) {
		crashed := s.Now()
		s.Crash(s.target)
		s.Pass(20 * time.Second)
		s.Settle(time.Minute, s.source)

		s.idle.Store(true)
		s.Pass(10 * time.Second)
		s.Holds("both replicas run", peertest.Running(2, "web", s.source))
		s.WantStarts(crashed, 0, "the old instance serves again")
	})
}

func TestRepairDoesNotWaitForAFinishingInstance(t *testing.T) {
	// The usual check would fail, since the node exceeds its capacity until the old instance has exited.
	withSpreading(t, peertest.Options{OwnOracle: true}, func(s *spreading) {
		third := s.Add(peertest.EightCPUs)
		third.Start()
		s.Within(time.Minute, "all nodes see the new one ready", s.Seen(third, func(n api.Node) bool { return n.Status == api.NodeReady }))
		s.Did(s.target.Agent.CordonNode(s.T.Context(), "self"))
		s.Submit(s.source, sized("site", 1, 4))
		s.Within(10*time.Second, "the site runs", peertest.Running(1, "site", third))

		s.Crash(third)
		s.Within(time.Minute, "the site is repaired", peertest.Running(1, "site", s.source))
		s.wantFinishing()
		s.wantStop()
	})
}
