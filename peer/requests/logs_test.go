package requests_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// printLines makes every task write that many lines when it starts. The first one is the name of the
// attempt.
func printLines(c *peertest.Cluster, lines int) {
	c.Play(func(s runtime.Spec) fake.Behaviour {
		b := fake.Behaviour{Output: []string{s.Labels.Task().String()}}
		for i := range lines - 1 {
			b.Output = append(b.Output, fmt.Sprint(i))
		}
		return b
	})
}

// readLogs reads the logs of the named jobs and tasks from n.
func readLogs(c *peertest.Cluster, n *peertest.Node, o api.LogOptions, names ...string) (lines, faults []string, err error) {
	err = n.Agent.Logs(c.T.Context(), names, o, func(l api.LogLine) error {
		if l.Fault != nil {
			faults = append(faults, l.Node+" "+l.Task+" "+l.Fault.Detail)
		} else {
			lines = append(lines, l.Line)
		}
		return nil
	})
	slices.Sort(lines)
	return lines, faults, err
}

// The logs of a job come from all its nodes. A dead node is reported at once, and one that does not
// answer after two seconds. The client still gets the logs of all others.
func TestClusterLogsWithADeadNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		printLines(c, 1)
		j := peertest.Service("web", 5)
		j.OnPartition = "freeze" // so that its tasks are not replaced
		c.Run(10*time.Second, j)
		if got, faults, err := readLogs(c, c.Nodes[0], api.LogOptions{Tail: -1}, "web"); len(got) != 5 || len(faults) != 0 || err != nil {
			t.Fatalf("got %q, %q, %v; want five lines", got, faults, err)
		}
		dead := c.OwnerOf("web.1")
		asked := c.Rest(dead)[0]
		c.Crash(dead)
		c.Want["web"] = 4
		c.Says("web.1", func(t api.Task) bool { return t.State == api.Lost })
		begun := time.Now()
		got, faults, err := readLogs(c, asked, api.LogOptions{Tail: -1}, "web")
		if want := []string{"web.0@1", "web.2@1", "web.3@1", "web.4@1"}; !slices.Equal(got, want) || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
		if want := []string{dead.Name + " web.1 node unreachable"}; !slices.Equal(faults, want) {
			t.Errorf("the unreachable tasks are %q, want %q", faults, want)
		}
		if _, _, err = readLogs(c, asked, api.LogOptions{Tail: -1}, "web.1"); api.CodeOf(err) != api.NodeUnreachable ||
			!strings.Contains(err.Error(), dead.Name+": node unreachable") {
			t.Errorf("logs of the lost task: %v, want %s of %s", err, api.NodeUnreachable, dead.Name)
		}
		if took := time.Since(begun); took > 0 {
			t.Errorf("reading the logs took %s, want no wait for the dead node", took)
		}
		silent := c.Pick(func(n *peertest.Node) bool { return n != asked && n != dead && peertest.Runs("web", n) == 1 })
		silent.Agent.Mute(true)
		begun = time.Now()
		got, faults, err = readLogs(c, asked, api.LogOptions{Tail: -1}, "web")
		if took := time.Since(begun); len(got) != 3 || len(faults) != 2 || err != nil || took > 3*time.Second {
			t.Errorf("with a node that does not answer, after %s: got %q, %q, %v; want three lines within 3s", took, got, faults, err)
		}
		silent.Agent.Mute(false)
	})
}

// When a task's node dies, a client that follows its logs is told so, and then gets the new
// attempt's log from its first line. The old attempt's log can be read again when its node returns.
// Following ends when the job is removed.
func TestClusterLogsAreFollowedAcrossAMove(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		printLines(c, 2)
		c.Run(10*time.Second, peertest.Service("web", 1))
		owner := c.OwnerOf("web.0")
		asked := c.Rest(owner)[0]
		read, end := c.FollowLogs(t.Context(), asked, api.LogOptions{Tail: 1}, "web")
		c.Within(5*time.Second, "the last line was read", peertest.Is(read, "0"))
		time.Sleep(time.Minute) // a silent task is no fault
		c.Crash(owner)
		want := "0 !" + owner.Name + " web.0@2 0"
		c.Within(10*time.Second, "the log of the new attempt was read", peertest.Is(read, want))
		owner.Start()
		c.Settle(30*time.Second, c.Nodes...)
		if got, _, err := readLogs(c, asked, api.LogOptions{Tail: -1}, "web.0@1"); err != nil ||
			!slices.Equal(got, []string{"0", "web.0@1"}) {
			t.Errorf("the logs of the first attempt are %q, %v", got, err)
		}
		if _, _, err := readLogs(c, asked, api.LogOptions{Tail: -1}, "web.0@3"); api.CodeOf(err) != api.TaskNotFound {
			t.Errorf("logs of an attempt that does not exist: %v, want %s", err, api.TaskNotFound)
		}
		c.RemoveJob(asked, "web")
		select {
		case err := <-end:
			if err != nil || read() != want {
				t.Errorf("following ended with %v after %q, want %q", err, read(), want)
			}
		case <-time.After(time.Minute):
			t.Error("following did not end when the job was removed")
		}
		if _, _, err := readLogs(c, asked, api.LogOptions{}, "web"); api.CodeOf(err) != api.JobNotFound {
			t.Errorf("logs of a removed job: %v, want %s", err, api.JobNotFound)
		}
	})
}

// A client that reads slowly gets every line. When it stops reading, so do the nodes that send the
// logs.
func TestClusterLogsWaitForTheReader(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		printLines(c, 400)
		c.Run(10*time.Second, peertest.Service("web", 3))
		for _, follow := range []bool{false, true} {
			enough := errors.New("enough")
			n := 0
			err := c.Nodes[0].Agent.Logs(t.Context(), []string{"web"}, api.LogOptions{Tail: -1, Follow: follow}, func(api.LogLine) error {
				n++
				if n%100 == 0 {
					time.Sleep(20 * time.Second)
				}
				if follow && n == 1200 {
					return enough
				}
				return nil
			})
			if n != 1200 || follow != errors.Is(err, enough) {
				t.Errorf("with follow = %v: got %d lines and %v, want 1200 lines", follow, n, err)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		_, end := c.FollowLogs(ctx, c.Nodes[0], api.LogOptions{}, "web.0", "web.1")
		synctest.Wait()
		cancel()
		if err := <-end; !errors.Is(err, context.Canceled) {
			t.Errorf("following ended with %v, want %v", err, context.Canceled)
		}
		read, end := c.FollowLogs(t.Context(), c.Nodes[1], api.LogOptions{Tail: 1, Until: time.Now().Add(5 * time.Second)}, "web")
		select {
		case err := <-end:
			if err != nil || read() != "398 398 398" {
				t.Errorf("following until a time: got %v after %q", err, read())
			}
		case <-time.After(10 * time.Second):
			t.Error("following did not end at the given time")
		}
	})
}

// Each node searches the logs of its own tasks.
func TestClusterLogsAreSearched(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		printLines(c, 12)
		c.Run(10*time.Second, peertest.Service("web", 3))
		for want, o := range map[string]api.LogOptions{
			"1 1 1 10 10 10 web.0@1 web.1@1 web.2@1": {Tail: -1, Grep: "1"},
			"9 9 9":                                  {Tail: 1, Grep: "9"},
			"web.2@1":                                {Tail: 5, Grep: "b.2", Until: time.Now()},
		} {
			got, faults, err := readLogs(c, c.Nodes[0], o, "web")
			if strings.Join(got, " ") != want || len(faults) > 0 || err != nil {
				t.Errorf("%+v: got %q, %q, %v, want %s", o, got, faults, err, want)
			}
		}
	})
}

// A search of long logs takes a while. The later lines of other nodes wait for it.
func TestClusterLogsWaitForASearch(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		printLines(c, 1)
		c.Run(10*time.Second, peertest.Service("old", 1))
		j := peertest.Service("new", 3)
		j.MaxPerNode = 1
		c.Run(10*time.Second, j)
		c.OwnerOf("old.0").SetEngineFaults(peertest.EngineFaults{Takes: 20 * time.Second})
		var got []string
		err := c.Nodes[0].Agent.Logs(t.Context(), []string{"new", "old"}, api.LogOptions{Tail: -1, Grep: "@1"}, func(l api.LogLine) error {
			got = append(got, l.Line)
			return nil
		})
		if len(got) != 4 || got[0] != "old.0@1" || err != nil {
			t.Errorf("got %q, %v, want four lines, and that of old.0 first", got, err)
		}
	})
}

// With the name of a project, one follows all its jobs, and also those that are added.
func TestClusterLogsOfAProject(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		printLines(c, 1)
		add := func(name, project string) {
			j := peertest.Service(name, 1)
			j.Labels = map[string]string{api.LabelProject: project}
			c.Submit(c.Nodes[0], j)
		}
		add("shop-web", "shop")
		add("other", "else")
		c.Settle(10*time.Second, c.Nodes...)
		ctx, cancel := context.WithCancel(t.Context())
		read, end := c.FollowLogs(ctx, c.Nodes[1], api.LogOptions{Tail: -1, Project: "shop"})
		c.Within(5*time.Second, "the first line was read", peertest.Is(read, "shop-web.0@1"))
		add("shop-db", "shop")
		c.Within(10*time.Second, "the line of the new job was read", peertest.Is(read, "shop-web.0@1 shop-db.0@1"))
		cancel()
		<-end
		if _, _, err := readLogs(c, c.Nodes[1], api.LogOptions{Project: "none"}); api.CodeOf(err) != api.JobNotFound {
			t.Errorf("logs of a project that does not exist: %v, want %s", err, api.JobNotFound)
		}
	})
}

// A deploy token gets no more lines of a job that has left its project. The logs of its other jobs continue.
func TestLogEndsWhenItsJobLeavesTheProject(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		printLines(c, 1)
		put := func(name, project, version string) {
			j := peertest.Service(name, 1)
			j.Labels, j.Env = map[string]string{api.LabelProject: project}, map[string]string{"VERSION": version}
			c.Put(c.Nodes[0], j, api.WriteOptions{Accept: api.Risks(api.WarnProjectChanged)})
			time.Sleep(time.Minute)
		}
		put("web", "shop", "1")
		put("db", "shop", "1")
		ctx, cancel := context.WithCancel(api.WithCaller(t.Context(), api.Token{Role: api.DeployRole, Projects: []string{"shop"}}))
		read, end := c.FollowLogs(ctx, c.Nodes[0], api.LogOptions{Tail: -1}, "web", "db")
		c.Within(5*time.Second, "the first lines were read", peertest.Is(read, "web.0@1 db.0@1"))

		put("web", "blog", "2")
		put("db", "shop", "2")
		if got, want := read(), "web.0@1 db.0@1 !"+c.Nodes[0].Name+" db.0@2"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		cancel()
		<-end
	})
}

// A client that follows many tasks which write nothing new gets all their earlier lines at once.
// The waits for the silent tasks do not add up.
func TestClusterLogsOfManyQuietTasks(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		printLines(c, 1)
		c.Run(time.Minute, peertest.Service("web", 24))
		ctx, cancel := context.WithCancel(t.Context())
		read, end := c.FollowLogs(ctx, c.Nodes[0], api.LogOptions{Tail: -1}, "web")
		c.Within(time.Second, "one line of each task was read", peertest.Is(func() int { return len(strings.Fields(read())) }, 24))
		cancel()
		<-end
	})
}

// There is a limit on how many logs one node sends to another at once. A client beyond it gets an
// error that says so. The two nodes can still ask each other for everything else, and the log can
// be read again when another client stops.
func TestClusterLogsHaveALimit(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		printLines(c, 1)
		c.Run(time.Minute, peertest.Service("web", 1))
		owner := c.OwnerOf("web.0")
		asked := c.Rest(owner)[0]
		ctx, cancel := context.WithCancel(t.Context())
		var ends []<-chan error
		for range rpc.MaxLogStreamsPerNode {
			_, end := c.FollowLogs(ctx, asked, api.LogOptions{}, "web.0")
			ends = append(ends, end)
		}
		synctest.Wait()
		_, _, err := readLogs(c, asked, api.LogOptions{Tail: -1}, "web.0")
		want := fmt.Sprintf("node %s is too busy (limits: 32 requests and %d log streams per node", owner.Name,
			rpc.MaxLogStreamsPerNode)
		if api.CodeOf(err) != api.TooMany || !strings.Contains(err.Error(), want) {
			t.Errorf("one log more than allowed: got %v, want %s", err, want)
		}
		c.Did(asked.Agent.NodeContainers(t.Context(), owner.Name))
		c.Did(asked.Agent.LabelNode(t.Context(), owner.Name, api.LabelChange{}))
		cancel()
		for _, end := range ends {
			<-end
		}

		// The owner counts a stream until it learns that the client has closed it.
		c.Pass(time.Second)
		if _, _, err := readLogs(c, asked, api.LogOptions{Tail: -1}, "web.0"); err != nil {
			t.Errorf("after the other clients stopped: %v", err)
		}
	})
}

// The logs of a task that crashes again and again can be read at any moment: while it is placed, starts, runs,
// or waits for the next start. Once it has written something, there is always something to read.
func TestClusterLogsOfACrashingTask(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{
				StartTakes: time.Second, Ends: true, RunFor: 300 * time.Millisecond,
				ExitCode: 1, Output: []string{s.Labels.Task().String()},
			}
		})
		web := peertest.Service("web", 1)
		c.Did(c.Nodes[0].Agent.Submit(t.Context(), web, api.WriteOptions{}))
		written, read := map[string]bool{}, map[string]bool{} // by nodes, which hear of a start one after the other; by lines
		for range 1200 {
			for _, n := range c.Nodes {
				lines, _, err := readLogs(c, n, api.LogOptions{Tail: -1}, "web")
				if err != nil && api.CodeOf(err) != api.JobNotFound || written[n.Name] && len(lines) == 0 {
					t.Fatalf("at %s, %s answers %q, %v; want the lines of the last attempt that ran", peertest.TimeOfDay(c.Now()),
						n.Name, lines, err)
				}
				written[n.Name] = written[n.Name] || len(lines) > 0
				for _, line := range slices.Compact(lines) {
					read[line] = true
				}
			}
			c.Pass(50 * time.Millisecond)
		}
		if len(read) < 3 {
			t.Errorf("the logs of %d attempts were read, want some", len(read))
		}
		c.Did(c.Nodes[0].Agent.Remove(t.Context(), "web", api.WriteOptions{}))
	})
}

// After a job has gone back, its logs still have what the version that failed wrote, and its history says which one that
// was. A node that has started since knows both too. The lines remain after the next change.
func TestClusterRemembersAFailedVersion(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			if s.Labels.Epoch == 2 {
				return fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: 1, Output: []string{"panic"}}
			}
			return fake.Behaviour{Output: []string{"fine"}}
		})
		web := peertest.Service("web", 1)
		web.Update.Order = api.StartFirst
		c.Run(10*time.Second, web)
		web.Env = map[string]string{"X": "crash"}
		c.Did(c.Nodes[0].Agent.Put(t.Context(), web, api.WriteOptions{}))
		c.Within(time.Minute, "the job has gone back", peertest.JobIs(c.Nodes, "web", func(j api.Job) bool { return j.RolledBack != nil }))
		c.Pass(time.Minute)
		wantLines := func(n *peertest.Node, o api.LogOptions, want ...string) {
			t.Helper()
			if got, faults, err := readLogs(c, n, o, "web"); !slices.Equal(slices.Compact(got), want) || len(faults) > 0 || err != nil {
				t.Errorf("%s, search for %q: got %q, %q, %v; want %q", n.Name, o.Grep, got, faults, err, want)
			}
		}
		c.Nodes[2].Stop()
		c.Nodes[2].Start()
		c.Settle(time.Minute, c.Nodes...)
		for _, n := range c.Nodes {
			wantLines(n, api.LogOptions{Tail: 100}, "fine", "panic")
			wantLines(n, api.LogOptions{Tail: 100, Grep: "pan"}, "panic")
			all, err := n.Agent.History(t.Context(), "web")
			var states []string
			for _, g := range all {
				states = append(states, g.State)
			}
			if want := []string{"current", "failed", "replaced"}; !slices.Equal(states, want) || err != nil {
				t.Errorf("%s has the history %q, %v; want %q", n.Name, states, err, want)
			}
		}
		web.Env["X"] = "mended"
		c.Did(c.Nodes[0].Agent.Put(t.Context(), web, api.WriteOptions{}))
		c.Pass(time.Minute)
		wantLines(c.Nodes[0], api.LogOptions{Tail: 100}, "fine", "panic")
		wantLines(c.Nodes[0], api.LogOptions{Tail: 100, Grep: "pan"}, "panic")
	})
}
