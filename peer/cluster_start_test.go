package peer_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A task that is restarted in place runs with the specification of its attempt, even if the job has
// changed since. So a template hash always stands for one specification.
func TestClusterRestartKeepsSpecification(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		var mu sync.Mutex
		ran, again := map[string]string{}, 0 // by template hash
		c.play(func(s runtime.Spec) fake.Behaviour {
			mu.Lock()
			defer mu.Unlock()
			v := s.Env["V"]
			if was, known := ran[s.Labels.TemplateHash]; known && was != v {
				t.Errorf("%s starts version %s, but its template hash is that of version %s", s.Labels.Task(), v, was)
			} else if known {
				again++
			}
			ran[s.Labels.TemplateHash] = v
			if v == "2" {
				return fake.Behaviour{StartErr: errors.New("a bad release")}
			}
			return fake.Behaviour{}
		})
		j := service("web", 3)
		j.Env["V"] = "1"
		c.run(10*time.Second, j)

		j.Env["V"] = "2"
		c.put(c.nodes[1], j, api.WriteOptions{})
		time.Sleep(5 * time.Second)
		mu.Lock()
		again = 0
		mu.Unlock()
		old := c.pick(func(n *node) bool { return runs("web", n) > 0 })
		for _, h := range old.containers() {
			old.engine.Kill(h.ID, 1)
		}
		time.Sleep(10 * time.Second)
		if mu.Lock(); again == 0 {
			t.Error("no task was restarted after it ended")
		}
		mu.Unlock()

		j.Env["V"] = "1"
		c.put(c.nodes[2], j, api.WriteOptions{})
		c.settle(time.Minute, c.nodes...)
	})
}

// When a job is stopped while its tasks start, that does not count as a failure. So they start
// without a pause when the job is restarted.
func TestClusterCancelledStartIsNoFailure(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		var quick atomic.Bool
		c.play(func(runtime.Spec) fake.Behaviour {
			if quick.Load() {
				return fake.Behaviour{}
			}
			return fake.Behaviour{StartTakes: time.Minute}
		})
		c.submit(c.nodes[0], service("web", 12))
		time.Sleep(5 * time.Second)
		c.did(c.nodes[0].agent.Stop(t.Context(), "web", api.WriteOptions{}))
		time.Sleep(5 * time.Second)
		quick.Store(true)
		c.did(c.nodes[0].agent.Restart(t.Context(), "web", api.WriteOptions{}))
		c.settle(5*time.Second, c.nodes...)
	})
}

// All tasks of a job fail for a moment, because something that they need is away. A node counts
// that as one failure, so the pause before the next attempt stays short.
func TestClusterFailingTogether(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		var back atomic.Bool
		c.play(func(runtime.Spec) fake.Behaviour {
			if back.Load() {
				return fake.Behaviour{}
			}
			return fake.Behaviour{StartErr: errors.New("no database")}
		})
		c.submit(c.nodes[0], service("web", 24))
		time.Sleep(10 * time.Second)
		back.Store(true)
		took := c.settle(45*time.Second, c.nodes...)
		t.Logf("all tasks run %v after they could start again", took)
	})
}
