package peer_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// runWithoutLast runs jobs while the last node is cordoned, and returns that node once it takes tasks again.
func (c *cluster) runWithoutLast(jobs ...api.Job) *node {
	last := c.nodes[len(c.nodes)-1]
	c.did(last.agent.CordonNode(c.t.Context(), "self"))
	for _, j := range jobs {
		c.run(time.Minute, j)
	}
	c.did(last.agent.ResumeNode(c.t.Context(), "self"))
	c.pass(15 * time.Second)
	return last
}

// rebalance has n rebalance, and returns the moves that have ended.
func (c *cluster) rebalance(n *node, o api.RebalanceOptions) (ended []api.TaskMove) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Hour)
	defer cancel()
	testkit.Must(c.t, n.agent.Rebalance(ctx, o, func(m api.TaskMove) error {
		if m.State != api.MoveBegun {
			ended = append(ended, m)
		}
		return nil
	}))
	return ended
}

// A rebalance makes the moves of its dry run, one task of a job at a time and without a gap, and the next one makes none.
func TestClusterRebalance(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.script(fake.Behaviour{StartTakes: time.Second, StopTakes: 3 * time.Second})
		each, calc := service("each", 1), batch("calc", 2)
		each.Type, calc.Resources = api.GlobalJob, api.Resources{CPUs: 10, Memory: 8 << 20}
		empty := c.runWithoutLast(service("web", 6), service("api", 4))
		c.submit(c.nodes[0], each)
		c.submit(c.nodes[0], calc)
		c.pass(5 * time.Minute)
		for _, n := range c.nodes {
			got, err := c.nodes[0].agent.Node(t.Context(), n.name)
			if long := !got.EmptySince.IsZero() && got.SeenAt.Sub(got.EmptySince) > 3*time.Minute; err != nil || long != (n == empty) {
				t.Errorf("%s: got empty since %v, %v; want only %s empty for minutes", n.name, got.EmptySince, err, empty.name)
			}
		}
		begun := c.now()
		plan, err := c.nodes[0].agent.PlanRebalance(t.Context(), api.RebalanceOptions{})
		testkit.Must(t, err)
		c.noStarts(time.Minute, "after the dry run")
		moves := slices.DeleteFunc(slices.Clone(plan), func(m api.TaskMove) bool { return m.State == api.MoveStays })
		if len(moves) < 3 || len(plan)-len(moves) != 5 {
			t.Fatalf("got %+v, want at least 3 moves, and the 5 tasks of calc and each to stay", plan)
		}
		got := c.rebalance(c.nodes[1], api.RebalanceOptions{Max: 1})
		c.wantStarts(begun, 1, "with a limit")
		got = append(got, c.rebalance(c.nodes[0], api.RebalanceOptions{})...)
		for _, m := range moves {
			if m.State = api.MoveDone; !slices.Contains(got, m) {
				t.Errorf("got %+v, want %+v among them", got, m)
			}
		}
		c.wantStarts(begun, len(moves), "in the rebalance")
		if low, high, _ := c.extremes("web", begun); low != 6 || high != 7 || runs("web", empty) != 2 {
			t.Errorf("got %d to %d instances of web, and %d on the empty node; want 6 to 7, and 2", low, high, runs("web", empty))
		}
		if again := c.rebalance(empty, api.RebalanceOptions{}); again != nil {
			t.Errorf("got %+v in the second run, want no move", again)
		}
		c.noStarts(time.Minute, "after the rebalance")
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
		"it ends, and has no retry": {behaviour: fake.Behaviour{Ends: true, RunFor: 2 * time.Second}, policy: "no", says: "has ended"},
		"it is never healthy":       {sick: true, says: "not ready"},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
				web := service("web", 6)
				if tt.policy != "" {
					web.Restart.Policy = tt.policy
				}
				empty := c.runWithoutLast(web)
				web.Labels = map[string]string{"team": "a"} // a version before this one, with the same tasks
				version := c.put(c.nodes[0], web, api.WriteOptions{}).Job.Generation
				c.pass(time.Minute)
				empty.engine.Script = func(runtime.Spec) fake.Behaviour { return tt.behaviour }
				if tt.sick {
					defer time.AfterFunc(5*time.Second, func() {
						for _, h := range empty.containers() {
							empty.engine.SetHealth(h.ID, runtime.Unhealthy, "not ready")
						}
					}).Stop()
				}
				before := slices.Concat(c.nodes[0].containers(), c.nodes[1].containers())
				got := c.rebalance(c.nodes[0], api.RebalanceOptions{})
				if len(got) != 1 || got[0].State != api.MoveFailed || !strings.Contains(got[0].Reason, tt.says) {
					t.Errorf("got %+v, want one move that fails with %q", got, tt.says)
				}
				c.settle(time.Minute, c.nodes...)
				c.noStarts(time.Minute, "after the failure")
				after := slices.Concat(c.nodes[0].containers(), c.nodes[1].containers())
				same := func(a, b runtime.Container) bool { return a.ID == b.ID && a.StartedAt.Equal(b.StartedAt) }
				if !slices.EqualFunc(before, after, same) {
					t.Errorf("got %s, want the containers of before", c.placement())
				}
				j, err := c.nodes[0].agent.Job(t.Context(), "web")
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
			inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
				empty := c.runWithoutLast(service("web", 6))
				begun, asked, ended := c.now(), c.nodes[0].agent, make(chan error)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				go func() { ended <- asked.Rebalance(ctx, api.RebalanceOptions{}, func(api.TaskMove) error { return nil }) }()
				if c.pass(3 * time.Second); dies {
					c.restart(c.nodes[0])
				} else {
					cancel()
				}
				if err := <-ended; err == nil {
					t.Error("got no error, want that the rebalance was broken off")
				}
				c.pass(2 * time.Minute)
				c.settle(time.Minute, c.nodes...)
				c.wantStarts(begun, 1, "after the rebalance was broken off")
				c.rebalance(c.nodes[1], api.RebalanceOptions{})
				if low, _, _ := c.extremes("web", begun); low != 6 || runs("web", empty) != 2 {
					t.Errorf("got at least %d instances, and %d on the empty node; want 6 and 2", low, runs("web", empty))
				}
			})
		})
	}
}
