package requests_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// runWithoutLast runs jobs while the last node is cordoned, and returns that node once it takes tasks again.
func runWithoutLast(c *peertest.Cluster, jobs ...api.Job) *peertest.Node {
	last := c.Nodes[len(c.Nodes)-1]
	c.Did(last.Agent.CordonNode(c.T.Context(), "self"))
	for _, j := range jobs {
		c.Run(time.Minute, j)
	}
	c.Did(last.Agent.ResumeNode(c.T.Context(), "self"))
	c.Pass(15 * time.Second)
	return last
}

// manual returns a service whose tasks move only on a user's request.
func manual(name string, replicas int) api.Job {
	job := peertest.Service(name, replicas)
	job.FailoverAfter = api.Duration(time.Second)
	return job
}

// rebalance has n rebalance, and returns the moves that have ended.
func rebalance(c *peertest.Cluster, n *peertest.Node, o api.RebalanceOptions) (ended []api.TaskMove) {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), time.Hour)
	defer cancel()
	testkit.Must(c.T, n.Agent.Rebalance(ctx, o, func(m api.TaskMove) error {
		if m.State != api.MoveBegun {
			ended = append(ended, m)
		}
		return nil
	}))
	return ended
}

// A rebalance makes the moves of its dry run, one task of a job at a time and without a gap, and the next one makes none.
func TestClusterRebalance(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{StartTakes: time.Second, StopTakes: 3 * time.Second})
		each, calc := manual("each", 1), peertest.Batch("calc", 2)
		each.Type, calc.Resources = api.GlobalJob, api.Resources{CPUs: 10, Memory: 8 << 20}
		empty := runWithoutLast(c, manual("web", 6), manual("api", 4))
		c.Submit(c.Nodes[0], each)
		c.Submit(c.Nodes[0], calc)
		c.Pass(5 * time.Minute)
		for _, n := range c.Nodes {
			got, err := c.Nodes[0].Agent.Node(t.Context(), n.Name)
			if long := !got.EmptySince.IsZero() && got.SeenAt.Sub(got.EmptySince) > 3*time.Minute; err != nil || long != (n == empty) {
				t.Errorf("%s: got empty since %v, %v; want only %s empty for minutes", n.Name, got.EmptySince, err, empty.Name)
			}
		}
		begun := c.Now()
		plan, err := c.Nodes[0].Agent.PlanRebalance(t.Context(), api.RebalanceOptions{})
		testkit.Must(t, err)
		c.NoStarts(time.Minute, "after the dry run")
		moves := slices.DeleteFunc(slices.Clone(plan), func(m api.TaskMove) bool { return m.State == api.MoveStays })
		if len(moves) < 3 || len(plan)-len(moves) != 5 {
			t.Fatalf("got %+v, want at least 3 moves, and the 5 tasks of calc and each to stay", plan)
		}
		got := rebalance(c, c.Nodes[1], api.RebalanceOptions{Max: 1})
		c.WantStarts(begun, 1, "with a limit")
		got = append(got, rebalance(c, c.Nodes[0], api.RebalanceOptions{})...)
		for _, m := range moves {
			m.State = api.MoveDone
			if !slices.Contains(got, m) {
				t.Errorf("got %+v, want %+v among them", got, m)
			}
		}
		c.WantStarts(begun, len(moves), "in the rebalance")
		if low, high, _ := c.Extremes("web", begun); low != 6 || high != 7 || peertest.Runs("web", empty) != 2 {
			t.Errorf("got %d to %d instances of web, and %d on the empty node; want 6 to 7, and 2", low, high, peertest.Runs("web", empty))
		}
		if again := rebalance(c, empty, api.RebalanceOptions{}); again != nil {
			t.Errorf("got %+v in the second run, want no move", again)
		}
		c.NoStarts(time.Minute, "after the rebalance")
	})
}

// A move whose new instance fails leaves the old one serving, and the job as it is.
func TestClusterRebalanceFails(t *testing.T) {
	for name, tt := range map[string]struct {
		behaviour fake.Behaviour
		policy    string
		sick      bool
		says      string
	}{
		"it does not start":         {behaviour: fake.Behaviour{StartErr: errors.New("no such file")}, says: "no such file"},
		"it crashes":                {behaviour: fake.Behaviour{Ends: true, RunFor: 2 * time.Second, ExitCode: 3}, says: "code 3"},
		"it ends, and has no retry": {behaviour: fake.Behaviour{Ends: true, RunFor: 2 * time.Second}, policy: "no", says: " stopped: "},
		"it is never healthy":       {sick: true, says: "not ready"},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				web := manual("web", 6)
				if tt.policy != "" {
					web.Restart.Policy = tt.policy
				}
				empty := runWithoutLast(c, web)
				web.Labels = map[string]string{"team": "a"} // a version before this one, with the same tasks
				version := c.Put(c.Nodes[0], web, api.WriteOptions{}).Job.Generation
				c.Pass(time.Minute)
				empty.Engine.Script = func(runtime.Spec) fake.Behaviour { return tt.behaviour }
				if tt.sick {
					defer time.AfterFunc(5*time.Second, func() {
						for _, h := range empty.Containers() {
							empty.Engine.SetHealth(h.ID, runtime.Unhealthy, "not ready")
						}
					}).Stop()
				}
				before := slices.Concat(c.Nodes[0].Containers(), c.Nodes[1].Containers())
				got := rebalance(c, c.Nodes[0], api.RebalanceOptions{})
				if len(got) != 1 || got[0].State != api.MoveFailed || !strings.Contains(got[0].Reason, tt.says) {
					t.Errorf("got %+v, want one move that fails with %q", got, tt.says)
				}
				c.Settle(time.Minute, c.Nodes...)
				c.NoStarts(time.Minute, "after the failure")
				after := slices.Concat(c.Nodes[0].Containers(), c.Nodes[1].Containers())
				same := func(a, b runtime.Container) bool { return a.ID == b.ID && a.StartedAt.Equal(b.StartedAt) }
				if !slices.EqualFunc(before, after, same) {
					t.Errorf("got %s, want the containers of before", c.Placement())
				}
				j, err := c.Nodes[0].Agent.Job(t.Context(), "web")
				if err != nil || j.Generation != version || j.Status.State != api.JobRunning {
					t.Errorf("got version %d, %+v, %v; want version %d running", j.Generation, j.Status, err, version)
				}
			})
		})
	}
}

// If the user or the asked node goes, the move that has begun is finished, no other one begins, and the next run makes the rest.
func TestClusterRebalanceBrokenOff(t *testing.T) {
	for name, dies := range map[string]bool{"by the user": false, "by the node": true} {
		t.Run(name, func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
				empty := runWithoutLast(c, peertest.Service("web", 6))
				begun, asked, ended := c.Now(), c.Nodes[0].Agent, make(chan error)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				go func() { ended <- asked.Rebalance(ctx, api.RebalanceOptions{}, func(api.TaskMove) error { return nil }) }()
				c.Pass(3 * time.Second)
				if dies {
					c.Restart(c.Nodes[0])
				} else {
					cancel()
				}
				if err := <-ended; err == nil {
					t.Error("got no error, want that the rebalance was broken off")
				}
				c.Pass(2 * time.Minute)
				c.Settle(time.Minute, c.Nodes...)
				c.WantStarts(begun, 1, "after the rebalance was broken off")
				rebalance(c, c.Nodes[1], api.RebalanceOptions{})
				if low, _, _ := c.Extremes("web", begun); low != 6 || peertest.Runs("web", empty) != 2 {
					t.Errorf("got at least %d instances, and %d on the empty node; want 6 and 2", low, peertest.Runs("web", empty))
				}
			})
		})
	}
}
