package commands_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests check that a single worker never runs beside its old instance in an update, a drain or a move.

// withWorkers runs a test on three nodes whose tasks need time to stop. An image's name says how its tasks behave: those of "picky" work
// only on the first node.
func withWorkers(t *testing.T, test func(*testing.T, *operator)) {
	options := peertest.Options{Nodes: 3, Volumes: true, Capacity: api.Resources{CPUs: 2000, Memory: 8 << 30}}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		c.Play(func(s runtime.Spec) fake.Behaviour {
			b := fake.Behaviour{StopTakes: 4 * time.Second, PullTakes: 20 * time.Second}
			switch {
			case s.Image == "crash", s.Image == "picky" && s.Labels.Node != c.Nodes[0].ID:
				return fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: 3}
			case s.Image == "sick":
				b.HealthyAfter = never
			case s.Image == "typo":
				b.PullTakes = 0
				b.PullErr = errors.New("no such image")
			case s.Image == "server":
				b.Listens = []uint16{80}
			}
			return b
		})
		test(t, &operator{c, c.Nodes[2]})
	})
}

// runOnFirst runs jobs while only the first node accepts tasks.
func (o *operator) runOnFirst(flags ...string) {
	for _, n := range o.Nodes[1:] {
		o.orch("node cordon "+n.Name, exit.Done)
	}
	o.Pass(2 * time.Second)
	for _, line := range flags {
		o.orch("run "+line, exit.Done)
	}
	for _, n := range o.Nodes[1:] {
		o.orch("node resume "+n.Name, exit.Done)
	}
	o.Pass(2 * time.Second)
}

// wantInstances checks the lowest and the highest number of the job's containers that have run at once.
func (o *operator) wantInstances(job string, since time.Time, wantLow, wantHigh int) {
	o.T.Helper()
	low, high, _ := o.Extremes(job, since)
	if low < 0 { // no container has started or exited
		low = peertest.Runs(job, o.Nodes...)
		high = low
	}
	if low != wantLow || high != wantHigh {
		o.T.Errorf("got %d to %d instances of %s, want %d to %d", low, high, job, wantLow, wantHigh)
	}
}

func TestWorkerNeverOverlaps(t *testing.T) {
	for _, tt := range []struct {
		name, run, command string
		code               int
		says, image        string
		low, high          int
	}{
		{"update", "v1", "update w --image v2", exit.Done, "", "v2", 0, 1},
		{"update in place", "--constraint node.hostname==FIRST v1", "update w --image v2", exit.Done, "", "v2", 0, 1},
		{"dry run", "v1", "update w --image v2 --dry-run", exit.Done, "the old task stops first", "v1", 1, 1},
		{"restart", "v1", "restart w", exit.Done, "", "v1", 0, 1},
		{"drain", "v1", "node drain FIRST", exit.Done, "", "v1", 0, 1},
		{"forced drain", "v1", "node drain --force --timeout 1s FIRST", exit.Done, "", "v1", 0, 1},
		{"constraint", "v1", "update w --constraint node.hostname!=FIRST", exit.Done, "", "v1", 0, 1},
		{"crash", "v1", "update w --image crash", exit.Failed, "Rolled back", "v1", 0, 1},
		{"crash without restarts", "--restart no v1", "update w --image crash", exit.Failed, "Rolled back", "v1", 0, 1},
		{"start timeout", "--start-timeout 30s v1", "update w --image sick", exit.Failed, "Rolled back", "v1", 0, 1},
		{"wrong image", "v1", "update w --image typo --pull always", exit.Failed, "no such image", "v1", 1, 1},
		{"start-first", "--update-order start-first v1", "update w -e A=1", exit.Done, "", "v1", 1, 2},
		{"update of a server", "server", "update w -e A=1", exit.Done, "", "server", 1, 2},
		{"drain of a server", "server", "node drain FIRST", exit.Done, "", "server", 1, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			withWorkers(t, func(t *testing.T, o *operator) {
				named := strings.NewReplacer("FIRST", o.Nodes[0].Name)
				o.runOnFirst("--name w " + named.Replace(tt.run))

				since := o.Now()
				got := o.orch(named.Replace(tt.command), tt.code)
				if text := got.Out + got.Err; !strings.Contains(text, tt.says) || strings.Contains(text, downtimeWarning) {
					t.Errorf("got %q, want %q and no warning", text, tt.says)
				}

				o.runs("w", tt.image)
				o.wantInstances("w", since, tt.low, tt.high)
			})
		})
	}
}

func TestWorkerNeverOverlapsInDeploys(t *testing.T) {
	const file = "services: {w: {image: %s}}"
	withWorkers(t, func(t *testing.T, o *operator) {
		o.orch("deploy -p shop "+clitest.Save(t, fmt.Sprintf(file, "v1")), exit.Done)

		since := o.Now()
		o.orch("deploy -p shop "+clitest.Save(t, fmt.Sprintf(file, "v2")), exit.Done)
		o.orch("deploy -p shop "+clitest.Save(t, fmt.Sprintf(file, "crash")), exit.Failed)
		o.runs("shop-w", "v2")
		o.orch("rollback -p shop 1", exit.Done)
		o.runs("shop-w", "v1")
		o.wantInstances("shop-w", since, 0, 1)
	})
}

// The target needs longer for the image than a request to move usually lasts, and the old instance works meanwhile.
func TestRebalanceStopsWorkerAfterPull(t *testing.T) {
	withWorkers(t, func(t *testing.T, o *operator) {
		o.runOnFirst("--name a --reserve-cpu .9 v1", "--name b --reserve-cpu .9 v1")
		for _, n := range o.Nodes[1:] {
			n.Engine.SetImage("v1", false)
		}

		since := o.Now()
		o.orch("rebalance", exit.Done)

		moved := "a"
		if o.OwnerOf("a.0") == o.Nodes[0] {
			moved = "b"
		}
		o.wantInstances(moved, since, 0, 1)
		if got := o.exitTime(moved, o.Nodes[0]).Sub(since); got < 20*time.Second {
			t.Errorf("the old instance exited after %s, want it to outlast the pull", got)
		}
	})
}

func TestWorkerReturnsAfterFailedMove(t *testing.T) {
	for _, tt := range []struct {
		command, says string
		code          int
	}{
		{"node drain --timeout 40s FIRST", "its replacement failed on", exit.Waiting},
		{"leave --timeout 40s", "its replacement failed on", exit.Waiting},
		{"rebalance", "exited with code 3", exit.Failed},
	} {
		t.Run(tt.command, func(t *testing.T) {
			withWorkers(t, func(t *testing.T, o *operator) {
				first := o.Nodes[0]
				o.runOnFirst("--name w --reserve-cpu .9 picky", "--name other --reserve-cpu .9 --update-order stop-first v1")
				o.node = first

				since := o.Now()
				got := o.orch(strings.ReplaceAll(tt.command, "FIRST", first.Name), tt.code)
				if text := got.Out + got.Err; !strings.Contains(text, tt.says) {
					t.Errorf("got %q, want %q", text, tt.says)
				}
				o.Within(time.Minute, "the worker is back", peertest.Running(1, "w", first))

				// Each further try interrupts the worker, so they become rare.
				o.Pass(10 * time.Minute)
				later := o.Now()
				o.Pass(5 * time.Minute)
				if got := o.Starts(later); len(got) > 5 {
					t.Errorf("got the starts %q, want those of one try at most", got)
				}
				o.wantInstances("w", since, 0, 1)
			})
		})
	}
}
