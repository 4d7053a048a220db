package requests_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// Explain says why a task moved: which node failed, and on which nodes the task ran before. It can
// still say that when the node that held the auction is dead too.
func TestClusterExplainsAMove(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		c.Run(10*time.Second, peertest.Service("web", 3))
		first := peertest.LastAuction(t, c.Nodes[0], "web.1")
		if len(first.Awards) != 3 {
			t.Fatalf("the sheet has %d awards, want 3", len(first.Awards))
		}
		id := "web.1"
		if c.OwnerOf(id).ID == first.Auctioneer {
			id = "web.2" // so that the auctioneer survives, and still has the auction record
		}
		victim := c.OwnerOf(id)
		asked := c.Pick(func(n *peertest.Node) bool { return n != victim && n.ID != first.Auctioneer })
		c.Crash(victim)
		c.Settle(10*time.Second, c.Rest(victim)...)
		e, err := asked.Agent.Explain(t.Context(), id)
		if err != nil || len(e.Tasks) != 1 {
			t.Fatalf("explain: %+v, %v", e, err)
		}
		s := e.Tasks[0]
		if !strings.HasPrefix(s.Because, victim.Name+" failed (") || s.Award == nil ||
			s.Award.NodeName != s.Task.NodeName || s.Award.Epoch != 2 {
			t.Errorf("because %q, award %+v; want that %s failed, and the award to %s", s.Because, s.Award, victim.Name, s.Task.NodeName)
		}
		if len(s.History) != 2 || s.History[0].NodeName != victim.Name || s.History[0].Ended != "lost" || s.History[0].Until == nil ||
			s.History[1].Epoch != 2 || s.History[1].Ended != "" || s.History[1].Until != nil {
			t.Errorf("history %+v, want @1 lost and @2 running", s.History)
		}
		if before, err := asked.Agent.Auction(t.Context(), id, 1); err != nil || before.ID != first.ID {
			t.Errorf("the previous auction is %s, %v; want %s", before.ID, err, first.ID)
		}
		c.Refused(api.AuctionExpired)(asked.Agent.Auction(t.Context(), id, 2))

		keeper := c.ByID(peertest.LastAuction(t, asked, id).Auctioneer)
		if keeper == asked || keeper == c.OwnerOf(id) {
			return // the rest needs an auctioneer that is neither
		}
		c.Crash(keeper)
		c.Settle(10*time.Second, c.Rest(victim, keeper)...)
		e, err = asked.Agent.Explain(t.Context(), id)
		if err != nil || len(e.Tasks) != 1 || !strings.HasPrefix(e.Tasks[0].Because, victim.Name+" failed (") || e.Tasks[0].Award != nil ||
			len(e.Tasks[0].History) != 2 {
			t.Errorf("without the sheet: %+v, %v; want the reason and the history, but no award", e.Tasks, err)
		}
	})
}

// Only the coordinator of a job knows why no node takes a lost task, and the others ask it.
func TestClusterSaysOnEachNodeWhyALostTaskWaits(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		j := peertest.Service("big", 3)
		j.Resources.Memory = 6 << 30
		c.Run(10*time.Second, j)
		delete(c.Want, "big")
		victim := c.OwnerOf("big.0")
		c.Crash(victim)
		c.Within(time.Minute, "each node has the reason once",
			peertest.Shows(c.Rest(victim), (*peertest.Agent).Task, "big.0", func(task api.Task) bool {
				return task.State == api.Lost && strings.Count(task.Reason, "needs 6GiB") == 1
			}))
	})
}

// Explain says why a task does not run, and groups the nodes that refuse it for the same reason. Of
// a large job it shows only the first 100 tasks.
func TestClusterExplainsWhatWaits(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		j := peertest.Service("big", 2)
		j.Resources.Memory = 64 << 30
		c.Submit(c.Nodes[0], j)
		delete(c.Want, "big")
		c.Within(20*time.Second, "every node explains why big does not run", peertest.AllOf(
			peertest.Shows(c.Nodes, (*peertest.Agent).Explain, "big", func(e api.Explanation) bool {
				return len(e.Tasks) == 2 && len(e.Refusals) == 1 && len(e.Refusals[0].Nodes) == 3 &&
					slices.Equal(e.Refusals[0].Slots, []int{0, 1}) &&
					e.Tasks[1].Task.Reason == "needs 64GiB; the closest match is n0 with 8GiB free of 8GiB "+
						"(exceeds the total capacity of every node)"
			}),
			peertest.JobIs(c.Nodes, "big", func(j api.Job) bool { return strings.HasPrefix(j.Status.Reason, "big.0: needs 64GiB; ") }),
		))
		c.Did(c.Nodes[0].Agent.Remove(t.Context(), "big", api.WriteOptions{}))
		many := peertest.Service("many", 130)
		many.Resources = api.Resources{CPUs: 100, Memory: 1 << 20}
		c.Run(time.Minute, many)
		e, err := c.Nodes[1].Agent.Explain(t.Context(), "many")
		if err != nil || len(e.Tasks) != 100 || e.Omitted != 30 || e.Tasks[0].Award == nil {
			t.Errorf("of 130 tasks %d are explained and %d omitted, %v; want 100 and 30", len(e.Tasks), e.Omitted, err)
		}
	})
}

// A new version of a task cannot start. Every node then reports that the old instance still runs, and
// where, until that instance ends too.
func TestClusterSaysWhatServes(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			if s.Labels.Epoch > 1 {
				return fake.Behaviour{StartErr: errors.New("no such program")}
			}
			return fake.Behaviour{}
		})
		says := func(what string, want api.Status, serves string) {
			t.Helper()
			c.Within(30*time.Second, what, peertest.AllOf(
				peertest.TaskIs(c.Nodes, "web.0", func(task api.Task) bool {
					s := task.Serving
					if s == nil {
						return serves == ""
					}
					return s.Attempt+" on "+s.NodeName == serves &&
						(task.State.Live() || strings.HasSuffix(task.Reason, "no such program; web.0@1 is still running on "+s.NodeName))
				}),
				peertest.JobIs(c.Nodes, "web", func(j api.Job) bool {
					return j.Status.State == want.State && j.Status.Running == want.Running &&
						strings.Contains(j.Status.Reason, "no such program")
				}),
			))
		}
		j := peertest.Service("web", 1)
		j.Update.FailureAction = api.FailurePause
		j.Update.Order = api.StartFirst
		c.Run(30*time.Second, j)
		owner := c.OwnerOf("web.0")
		old := owner.Containers()[0]
		j.Command = []string{"other"}
		c.Did(c.Nodes[1].Agent.Put(t.Context(), j, api.WriteOptions{}))
		delete(c.Want, "web")
		says("all nodes report the old copy", api.Status{State: api.JobUpdating, Running: 1}, "web.0@1 on "+owner.Name)
		time.Sleep(10 * time.Minute) // during which many starts fail
		says("all nodes still report the old copy", api.Status{State: api.JobUpdating, Running: 1}, "web.0@1 on "+owner.Name)
		if !slices.ContainsFunc(owner.Containers(), func(h runtime.Container) bool {
			return h.ID == old.ID && h.State == runtime.Running
		}) {
			t.Errorf("the old copy %s does not run any more", old.ID)
		}
		owner.Engine.Kill(old.ID, 1)
		says("all nodes report that no copy runs", api.Status{State: api.JobFailed}, "")
	})
}

// A task has to move or to be replaced, but no node can take it. It goes on running where it is,
// and every node says why. If the task is not what the job asks for, the job's status says so too.
func TestClusterSaysWhatStays(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		const none = ""
		says := func(what, stays, reason string) {
			t.Helper()
			begins := func(got, want string) bool { return strings.HasPrefix(got, want) && (want != none || got == none) }
			c.Within(30*time.Second, what, peertest.AllOf(
				peertest.TaskIs(c.Nodes, "web.0", func(task api.Task) bool { return begins(task.Stays, stays) }),
				peertest.OnEach(c.Nodes, func(n *peertest.Node) string {
					if jobs, err := n.Agent.Jobs(t.Context()); err != nil || len(jobs) != 1 || !begins(jobs[0].Status.Reason, reason) {
						return fmt.Sprintf("the jobs are %+v, %v; want %q", jobs, err, reason)
					}
					return ""
				}),
			))
		}
		j := peertest.Service("web", 1)
		j.Resources.CPUs = 6000
		c.Run(30*time.Second, j)
		owner := c.OwnerOf("web.0")
		for _, n := range c.Rest(owner) {
			c.Did(n.Agent.CordonNode(t.Context(), "self"))
		}
		says("no node reports a problem before the drain", none, none)
		c.Did(owner.Agent.DrainNode(t.Context(), "self", api.Draining{}))
		// The job has no problem, since the task runs as specified.
		says("all nodes say that the task cannot move", "cannot move: ", none)
		c.Did(owner.Agent.ResumeNode(t.Context(), "self"))
		says("no node reports a problem after the resume", none, none)

		large := j
		large.Resources.Memory = 64 << 30
		c.Did(owner.Agent.Put(t.Context(), large, api.WriteOptions{}))
		says("all nodes say that the task cannot be replaced", "cannot be replaced: needs ", "web.0 cannot be replaced: needs ")
		if task, err := owner.Agent.Task(t.Context(), "web.0"); err != nil || task.Epoch != 1 || task.State != api.Running ||
			task.Resources != j.Resources {
			t.Errorf("the task is %+v, %v; want the old version running", task, err)
		}
		c.Did(owner.Agent.Put(t.Context(), j, api.WriteOptions{}))
		says("no node reports a problem after the change was undone", none, none)
	})
}
