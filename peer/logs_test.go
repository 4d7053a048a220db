package peer_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// print makes every task write that many lines when it starts. The first one is the name of the
// attempt.
func (c *cluster) print(lines int) {
	c.play(func(s runtime.Spec) fake.Behaviour {
		b := fake.Behaviour{Output: []string{s.Labels.Task().String()}}
		for i := range lines - 1 {
			b.Output = append(b.Output, fmt.Sprint(i))
		}
		return b
	})
}

// logs reads the logs of the named jobs and tasks from n.
func (c *cluster) logs(n *node, o api.LogOptions, names ...string) (lines, faults []string, err error) {
	err = n.agent.Logs(c.t.Context(), names, o, func(l api.LogLine) error {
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
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.print(1)
		j := service("web", 5)
		j.OnPartition = "freeze" // so that its tasks are not replaced
		c.run(10*time.Second, j)
		if got, faults, err := c.logs(c.nodes[0], api.LogOptions{Tail: -1}, "web"); len(got) != 5 || len(faults) != 0 || err != nil {
			t.Fatalf("got %q, %q, %v; want five lines", got, faults, err)
		}
		dead := c.ownerOf("web.1")
		asked := c.rest(dead)[0]
		c.crash(dead)
		c.want["web"] = 4
		c.says("web.1", func(t api.Task) bool { return t.State == api.Lost })
		begun := time.Now()
		got, faults, err := c.logs(asked, api.LogOptions{Tail: -1}, "web")
		if want := []string{"web.0@1", "web.2@1", "web.3@1", "web.4@1"}; !slices.Equal(got, want) || err != nil {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
		if want := []string{dead.name + " web.1 node unreachable"}; !slices.Equal(faults, want) {
			t.Errorf("the unreachable tasks are %q, want %q", faults, want)
		}
		if _, _, err = c.logs(asked, api.LogOptions{Tail: -1}, "web.1"); api.CodeOf(err) != api.NodeUnreachable ||
			!strings.Contains(err.Error(), dead.name+": node unreachable") {
			t.Errorf("logs of the lost task: %v, want %s of %s", err, api.NodeUnreachable, dead.name)
		}
		if took := time.Since(begun); took > 0 {
			t.Errorf("reading the logs took %s, want no wait for the dead node", took)
		}
		silent := c.pick(func(n *node) bool { return n != asked && n != dead && runs("web", n) == 1 })
		silent.agent.host.mute.Store(true)
		begun = time.Now()
		got, faults, err = c.logs(asked, api.LogOptions{Tail: -1}, "web")
		if took := time.Since(begun); len(got) != 3 || len(faults) != 2 || err != nil || took > 3*time.Second {
			t.Errorf("with a node that does not answer, after %s: got %q, %q, %v; want three lines within 3s", took, got, faults, err)
		}
		silent.agent.host.mute.Store(false)
	})
}

// follow follows logs from n in the background. read returns the lines read so far, and a node's
// name after a ! for each fault. end gets the result of the call.
func (c *cluster) follow(ctx context.Context, n *node, o api.LogOptions, names ...string) (read func() string, end <-chan error) {
	var mu sync.Mutex // guards got
	var got []string
	done := make(chan error, 1)
	o.Follow = true
	go func() {
		done <- n.agent.Logs(ctx, names, o, func(l api.LogLine) error {
			mu.Lock()
			defer mu.Unlock()
			if l.Fault != nil {
				l.Line = "!" + l.Node
			}
			got = append(got, l.Line)
			return nil
		})
	}()
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(got, " ")
	}, done
}

// When a task's node dies, a client that follows its logs is told so, and then gets the new
// attempt's log from its first line. The old attempt's log can be read again when its node returns.
// Following ends when the job is removed.
func TestClusterLogsAreFollowedAcrossAMove(t *testing.T) {
	inCluster(t, 5, eightCPUs, func(t *testing.T, c *cluster) {
		c.print(2)
		c.run(10*time.Second, service("web", 1))
		owner := c.ownerOf("web.0")
		asked := c.rest(owner)[0]
		read, end := c.follow(t.Context(), asked, api.LogOptions{Tail: 1}, "web")
		c.within(5*time.Second, "the last line was read", is(read, "0"))
		time.Sleep(time.Minute) // a silent task is no fault
		c.crash(owner)
		want := "0 !" + owner.name + " web.0@2 0"
		c.within(10*time.Second, "the log of the new attempt was read", is(read, want))
		owner.start(false)
		c.settle(30*time.Second, c.nodes...)
		if got, _, err := c.logs(asked, api.LogOptions{Tail: -1}, "web.0@1"); err != nil || !slices.Equal(got, []string{"0", "web.0@1"}) {
			t.Errorf("the logs of the first attempt are %q, %v", got, err)
		}
		if _, _, err := c.logs(asked, api.LogOptions{Tail: -1}, "web.0@3"); api.CodeOf(err) != api.TaskNotFound {
			t.Errorf("logs of an attempt that does not exist: %v, want %s", err, api.TaskNotFound)
		}
		c.remove(asked, "web")
		select {
		case err := <-end:
			if err != nil || read() != want {
				t.Errorf("following ended with %v after %q, want %q", err, read(), want)
			}
		case <-time.After(time.Minute):
			t.Error("following did not end when the job was removed")
		}
		if _, _, err := c.logs(asked, api.LogOptions{}, "web"); api.CodeOf(err) != api.JobNotFound {
			t.Errorf("logs of a removed job: %v, want %s", err, api.JobNotFound)
		}
	})
}

// A client that reads slowly gets every line. When it stops reading, so do the nodes that send the
// logs.
func TestClusterLogsWaitForTheReader(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.print(400)
		c.run(10*time.Second, service("web", 3))
		for _, follow := range []bool{false, true} {
			enough := errors.New("enough")
			n := 0
			err := c.nodes[0].agent.Logs(t.Context(), []string{"web"}, api.LogOptions{Tail: -1, Follow: follow}, func(api.LogLine) error {
				if n++; n%100 == 0 {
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
		_, end := c.follow(ctx, c.nodes[0], api.LogOptions{}, "web.0", "web.1")
		synctest.Wait()
		cancel()
		if err := <-end; !errors.Is(err, context.Canceled) {
			t.Errorf("following ended with %v, want %v", err, context.Canceled)
		}
		read, end := c.follow(t.Context(), c.nodes[1], api.LogOptions{Tail: 1, Until: time.Now().Add(5 * time.Second)}, "web")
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

// Each node searches the logs of its own tasks. If one is of the second release, which ignores the
// text, the node that asks leaves out the other lines.
func TestClusterLogsAreSearched(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.print(12)
		c.run(10*time.Second, service("web", 3))
		for _, older := range []bool{false, true} {
			if older {
				c.nodes[1].agent.ForgetSearch()
				c.nodes[2].agent.ForgetSearch()
			}
			for want, o := range map[string]api.LogOptions{
				"1 1 1 10 10 10 web.0@1 web.1@1 web.2@1": {Tail: -1, Grep: "1"},
				"9 9 9":                                  {Tail: 1, Grep: "9"},
				"web.2@1":                                {Tail: 5, Grep: "b.2", Until: time.Now()},
			} {
				got, faults, err := c.logs(c.nodes[0], o, "web")
				if strings.Join(got, " ") != want || len(faults) > 0 || err != nil {
					t.Errorf("older nodes %v, %+v: got %q, %q, %v, want %s", older, o, got, faults, err, want)
				}
			}
		}
	})
}

// A search of long logs takes a while. The later lines of other nodes wait for it.
func TestClusterLogsWaitForASearch(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.print(1)
		c.run(10*time.Second, service("old", 1))
		j := service("new", 3)
		j.MaxPerNode = 1
		c.run(10*time.Second, j)
		c.ownerOf("old.0").mood.set(false, 20*time.Second, nil)
		var got []string
		err := c.nodes[0].agent.Logs(t.Context(), []string{"new", "old"}, api.LogOptions{Tail: -1, Grep: "@1"}, func(l api.LogLine) error {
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
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.print(1)
		add := func(name, project string) {
			j := service(name, 1)
			j.Labels = map[string]string{api.LabelProject: project}
			c.submit(c.nodes[0], j)
		}
		add("shop-web", "shop")
		add("other", "else")
		c.settle(10*time.Second, c.nodes...)
		ctx, cancel := context.WithCancel(t.Context())
		read, end := c.follow(ctx, c.nodes[1], api.LogOptions{Tail: -1, Project: "shop"})
		c.within(5*time.Second, "the first line was read", is(read, "shop-web.0@1"))
		add("shop-db", "shop")
		c.within(10*time.Second, "the line of the new job was read", is(read, "shop-web.0@1 shop-db.0@1"))
		cancel()
		<-end
		if _, _, err := c.logs(c.nodes[1], api.LogOptions{Project: "none"}); api.CodeOf(err) != api.JobNotFound {
			t.Errorf("logs of a project that does not exist: %v, want %s", err, api.JobNotFound)
		}
	})
}

// A client that follows many tasks which write nothing new gets all their earlier lines at once.
// The waits for the silent tasks do not add up.
func TestClusterLogsOfManyQuietTasks(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.print(1)
		c.run(time.Minute, service("web", 24))
		ctx, cancel := context.WithCancel(t.Context())
		read, end := c.follow(ctx, c.nodes[0], api.LogOptions{Tail: -1}, "web")
		c.within(time.Second, "one line of each task was read", is(func() int { return len(strings.Fields(read())) }, 24))
		cancel()
		<-end
	})
}

// There is a limit on how many logs one node sends to another at once. A client beyond it gets an
// error that says so. The two nodes can still ask each other for everything else, and the log can
// be read again when another client stops.
func TestClusterLogsHaveALimit(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		c.print(1)
		c.run(time.Minute, service("web", 1))
		owner := c.ownerOf("web.0")
		asked := c.rest(owner)[0]
		ctx, cancel := context.WithCancel(t.Context())
		var ends []<-chan error
		for range rpc.MaxLogStreamsPerNode {
			_, end := c.follow(ctx, asked, api.LogOptions{}, "web.0")
			ends = append(ends, end)
		}
		synctest.Wait()
		_, _, err := c.logs(asked, api.LogOptions{Tail: -1}, "web.0")
		want := fmt.Sprintf("node %s answers too much already (at most 32 questions and %d logs of one node at once", owner.name,
			rpc.MaxLogStreamsPerNode)
		if api.CodeOf(err) != api.TooMany || !strings.Contains(err.Error(), want) {
			t.Errorf("one log more than allowed: got %v, want %s", err, want)
		}
		c.did(asked.agent.NodeContainers(t.Context(), owner.name))
		c.did(asked.agent.LabelNode(t.Context(), owner.name, api.LabelChange{}))
		cancel()
		for _, end := range ends {
			<-end
		}
		if _, _, err := c.logs(asked, api.LogOptions{Tail: -1}, "web.0"); err != nil {
			t.Errorf("after the other clients stopped: %v", err)
		}
	})
}

// The logs of a task that crashes again and again can be read at any moment: while it is placed, starts, runs,
// or waits for the next start. Once it has written something, there is always something to read.
func TestClusterLogsOfACrashingTask(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{
				StartTakes: time.Second, Ends: true, RunFor: 300 * time.Millisecond,
				ExitCode: 1, Output: []string{s.Labels.Task().String()},
			}
		})
		web := service("web", 1)
		c.did(c.nodes[0].agent.Submit(t.Context(), web, api.WriteOptions{}))
		written, read := map[string]bool{}, map[string]bool{} // by nodes, which hear of a start one after the other; by lines
		for range 1200 {
			for _, n := range c.nodes {
				lines, _, err := c.logs(n, api.LogOptions{Tail: -1}, "web")
				if err != nil && api.CodeOf(err) != api.JobNotFound || written[n.name] && len(lines) == 0 {
					t.Fatalf("at %s, %s answers %q, %v; want the lines of the last attempt that ran", clock(c.now()), n.name, lines, err)
				}
				written[n.name] = written[n.name] || len(lines) > 0
				for _, line := range slices.Compact(lines) {
					read[line] = true
				}
			}
			c.pass(50 * time.Millisecond)
		}
		if len(read) < 3 {
			t.Errorf("the logs of %d attempts were read, want some", len(read))
		}
		c.did(c.nodes[0].agent.Remove(t.Context(), "web", api.WriteOptions{}))
	})
}

// After a job has gone back, its logs still have what the version that failed wrote, and its history says which one that
// was. A node that has started since knows both too. A search finds the lines also after the next change.
func TestClusterRemembersAFailedVersion(t *testing.T) {
	inCluster(t, 3, eightCPUs, func(t *testing.T, c *cluster) {
		c.play(func(s runtime.Spec) fake.Behaviour {
			if s.Labels.Epoch == 2 {
				return fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: 1, Output: []string{"panic"}}
			}
			return fake.Behaviour{Output: []string{"fine"}}
		})
		web := service("web", 1)
		c.run(10*time.Second, web)
		web.Env = map[string]string{"X": "crash"}
		c.did(c.nodes[0].agent.Put(t.Context(), web, api.WriteOptions{}))
		c.within(time.Minute, "the job has gone back", jobIs(c.nodes, "web", func(j api.Job) bool { return j.RolledBack != nil }))
		c.pass(time.Minute)
		wantLines := func(n *node, o api.LogOptions, want ...string) {
			t.Helper()
			if got, faults, err := c.logs(n, o, "web"); !slices.Equal(slices.Compact(got), want) || len(faults) > 0 || err != nil {
				t.Errorf("%s, search for %q: got %q, %q, %v; want %q", n.name, o.Grep, got, faults, err, want)
			}
		}
		c.nodes[2].stop()
		c.nodes[2].start(false)
		c.settle(time.Minute, c.nodes...)
		for _, n := range c.nodes {
			wantLines(n, api.LogOptions{Tail: 100}, "fine", "panic")
			wantLines(n, api.LogOptions{Tail: 100, Grep: "pan"}, "panic")
			all, err := n.agent.History(t.Context(), "web")
			var states []string
			for _, g := range all {
				states = append(states, g.State)
			}
			if want := []string{"current", "failed", "replaced"}; !slices.Equal(states, want) || err != nil {
				t.Errorf("%s has the history %q, %v; want %q", n.name, states, err, want)
			}
		}
		web.Env["X"] = "mended"
		c.did(c.nodes[0].agent.Put(t.Context(), web, api.WriteOptions{}))
		c.pass(time.Minute)
		wantLines(c.nodes[0], api.LogOptions{Tail: 100}, "fine")
		wantLines(c.nodes[0], api.LogOptions{Tail: 100, Grep: "pan"}, "panic")
	})
}
