package peer_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// Explain says why a task moved: which node failed, and on which nodes the task ran before. It can
// still say that when the node that held the auction is dead too.
func TestClusterExplainsAMove(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.run(10*time.Second, service("web", 3))
		first := last(t, c.nodes[0], "web.1")
		if len(first.Awards) != 3 {
			t.Fatalf("the sheet has %d awards, want 3", len(first.Awards))
		}
		id := "web.1"
		if c.ownerOf(id).id == first.Auctioneer {
			id = "web.2" // so that the auctioneer survives, and still has the auction record
		}
		victim := c.ownerOf(id)
		asked := c.pick(func(n *node) bool { return n != victim && n.id != first.Auctioneer })
		c.crash(victim)
		c.settle(10*time.Second, c.rest(victim)...)
		e, err := asked.agent.Explain(t.Context(), id)
		if err != nil || len(e.Tasks) != 1 {
			t.Fatalf("explain: %+v, %v", e, err)
		}
		s := e.Tasks[0]
		if !strings.HasPrefix(s.Because, victim.name+" failed (") || s.Award == nil ||
			s.Award.NodeName != s.Task.NodeName || s.Award.Epoch != 2 {
			t.Errorf("because %q, award %+v; want that %s failed, and the award to %s", s.Because, s.Award, victim.name, s.Task.NodeName)
		}
		if len(s.History) != 2 || s.History[0].NodeName != victim.name || s.History[0].Ended != "lost" || s.History[0].Until == nil ||
			s.History[1].Epoch != 2 || s.History[1].Ended != "" || s.History[1].Until != nil {
			t.Errorf("history %+v, want @1 lost and @2 running", s.History)
		}
		if before, err := asked.agent.Auction(t.Context(), id, 1); err != nil || before.ID != first.ID {
			t.Errorf("the previous auction is %s, %v; want %s", before.ID, err, first.ID)
		}
		c.refused(api.AuctionExpired)(asked.agent.Auction(t.Context(), id, 2))

		keeper := c.byID(last(t, asked, id).Auctioneer)
		if keeper == asked || keeper == c.ownerOf(id) {
			return // the rest needs an auctioneer that is neither
		}
		c.crash(keeper)
		c.settle(10*time.Second, c.rest(victim, keeper)...)
		e, err = asked.agent.Explain(t.Context(), id)
		if err != nil || len(e.Tasks) != 1 || !strings.HasPrefix(e.Tasks[0].Because, victim.name+" failed (") || e.Tasks[0].Award != nil ||
			len(e.Tasks[0].History) != 2 {
			t.Errorf("without the sheet: %+v, %v; want the reason and the history, but no award", e.Tasks, err)
		}
	})
}

// Only the coordinator of a job knows why no node takes a lost task, and the others ask it.
func TestClusterSaysOnEachNodeWhyALostTaskWaits(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		j := service("big", 3)
		j.Resources.Memory = 6 << 30
		c.run(10*time.Second, j)
		delete(c.want, "big")
		victim := c.ownerOf("big.0")
		c.crash(victim)
		c.within(time.Minute, "each node has the reason once", shows(c.rest(victim), (*agent).Task, "big.0", func(task api.Task) bool {
			return task.State == api.Lost && strings.Count(task.Reason, "needs 6GiB") == 1
		}))
	})
}

// last returns the record of a task's last auction, from n.
func last(t *testing.T, n *node, id string) api.Sheet {
	t.Helper()
	sheet, err := n.agent.Auction(t.Context(), id, 0)
	testkit.Must(t, err)
	return sheet
}

// Explain says why a task does not run, and groups the nodes that refuse it for the same reason. Of
// a large job it shows only the first 100 tasks.
func TestClusterExplainsWhatWaits(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		j := service("big", 2)
		j.Resources.Memory = 64 << 30
		c.submit(c.nodes[0], j)
		delete(c.want, "big")
		c.within(20*time.Second, "every node explains why big does not run", allOf(
			shows(c.nodes, (*agent).Explain, "big", func(e api.Explanation) bool {
				return len(e.Tasks) == 2 && len(e.Refusals) == 1 && len(e.Refusals[0].Nodes) == 3 &&
					slices.Equal(e.Refusals[0].Slots, []int{0, 1}) &&
					e.Tasks[1].Task.Reason == "needs 64GiB; the best is n0 with 8GiB free of 8GiB (never fits on any node here)"
			}),
			jobIs(c.nodes, "big", func(j api.Job) bool { return strings.HasPrefix(j.Status.Reason, "big.0: needs 64GiB; ") }),
		))
		c.did(c.nodes[0].agent.Remove(t.Context(), "big", api.WriteOptions{}))
		many := service("many", 130)
		many.Resources = api.Resources{CPUs: 100, Memory: 1 << 20}
		c.run(time.Minute, many)
		e, err := c.nodes[1].agent.Explain(t.Context(), "many")
		if err != nil || len(e.Tasks) != 100 || e.Omitted != 30 || e.Tasks[0].Award == nil {
			t.Errorf("of 130 tasks %d are explained and %d omitted, %v; want 100 and 30", len(e.Tasks), e.Omitted, err)
		}
	})
}

// A new version of a task cannot start. Every node then reports that the old instance still runs, and
// where, until that instance ends too.
func TestClusterSaysWhatServes(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			if s.Labels.Epoch > 1 {
				return fake.Behaviour{StartErr: errors.New("no such program")}
			}
			return fake.Behaviour{}
		})
		says := func(what string, want api.Status, serves string) {
			t.Helper()
			c.within(30*time.Second, what, allOf(
				taskIs(c.nodes, "web.0", func(task api.Task) bool {
					s := task.Serving
					if s == nil {
						return serves == ""
					}
					return s.Attempt+" on "+s.NodeName == serves &&
						(task.State.Live() || strings.HasSuffix(task.Reason, "no such program; web.0@1 still runs on "+s.NodeName))
				}),
				jobIs(c.nodes, "web", func(j api.Job) bool {
					return j.Status.State == want.State && j.Status.Running == want.Running &&
						strings.Contains(j.Status.Reason, "no such program")
				}),
			))
		}
		j := service("web", 1)
		j.Update.FailureAction = api.FailurePause
		c.run(30*time.Second, j)
		owner := c.ownerOf("web.0")
		old := owner.containers()[0]
		j.Command = []string{"other"}
		c.did(c.nodes[1].agent.Put(t.Context(), j, api.WriteOptions{}))
		delete(c.want, "web")
		says("all nodes report the old copy", api.Status{State: api.JobUpdating, Running: 1}, "web.0@1 on "+owner.name)
		time.Sleep(10 * time.Minute) // during which many starts fail
		says("all nodes still report the old copy", api.Status{State: api.JobUpdating, Running: 1}, "web.0@1 on "+owner.name)
		if !slices.ContainsFunc(owner.containers(), func(h runtime.Container) bool {
			return h.ID == old.ID && h.State == runtime.Running
		}) {
			t.Errorf("the old copy %s does not run any more", old.ID)
		}
		owner.engine.Kill(old.ID, 1)
		says("all nodes report that no copy runs", api.Status{State: api.JobFailed}, "")
	})
}

// A task has to move or to be replaced, but no node can take it. It goes on running where it is,
// and every node says why. If the task is not what the job asks for, the job's status says so too.
func TestClusterSaysWhatStays(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		const none = ""
		says := func(what, stays, reason string) {
			t.Helper()
			begins := func(got, want string) bool { return strings.HasPrefix(got, want) && (want != none || got == none) }
			c.within(30*time.Second, what, allOf(
				taskIs(c.nodes, "web.0", func(task api.Task) bool { return begins(task.Stays, stays) }),
				onEach(c.nodes, func(n *node) string {
					if jobs, err := n.agent.Jobs(t.Context()); err != nil || len(jobs) != 1 || !begins(jobs[0].Status.Reason, reason) {
						return fmt.Sprintf("the jobs are %+v, %v; want %q", jobs, err, reason)
					}
					return ""
				}),
			))
		}
		j := service("web", 1)
		j.Resources.CPUs = 6000
		c.run(30*time.Second, j)
		owner := c.ownerOf("web.0")
		for _, n := range c.rest(owner) {
			c.did(n.agent.CordonNode(t.Context(), "self"))
		}
		says("no node reports a problem before the drain", none, none)
		c.did(owner.agent.DrainNode(t.Context(), "self", api.Draining{}))
		// The job has no problem, since the task runs as specified.
		says("all nodes say that the task cannot move", "cannot move: ", none)
		c.did(owner.agent.ResumeNode(t.Context(), "self"))
		says("no node reports a problem after the resume", none, none)

		large := j
		large.Resources.Memory = 64 << 30
		c.did(owner.agent.Put(t.Context(), large, api.WriteOptions{}))
		says("all nodes say that the task cannot be replaced", "cannot be replaced: needs ", "web.0 cannot be replaced: needs ")
		if task, err := owner.agent.Task(t.Context(), "web.0"); err != nil || task.Epoch != 1 || task.State != api.Running ||
			task.Resources != j.Resources {
			t.Errorf("the task is %+v, %v; want the old version running", task, err)
		}
		c.did(owner.agent.Put(t.Context(), j, api.WriteOptions{}))
		says("no node reports a problem after the change was undone", none, none)
	})
}
