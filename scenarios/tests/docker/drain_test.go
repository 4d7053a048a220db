package docker_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerDrainAndLeave drains a node, and has another one leave and join again. By the
// engine's own events no task is ever without a running container. Nothing runs on the node
// that has drained, and nothing is left of the one that has left.
func TestDockerDrainAndLeave(t *testing.T) {
	rig.Parallel(t)
	const replicas = 6
	ctx, lab := rig.StartDocker(t, 3, lab.Config{})
	w := watchSlots(ctx, t, lab)
	asked := lab.Nodes()[0]
	job := rig.Boxes(t, "web", replicas)
	job.MaxParallel = 2
	job.Update.Monitor = new(api.Duration(time.Second))
	rig.Place(ctx, t, lab, asked, job, rig.EngineTime)

	drained := lab.Nodes()[1]
	types := rig.Typist(ctx, t, lab, asked)
	types(0, "node", "drain", drained.Name)
	if got := heldBy(ctx, t, lab, drained); got != 0 {
		t.Errorf("orch node drain %s ended, and %d containers run there", drained.Name, got)
	}
	rig.Settle(ctx, t, lab, "web", replicas, rig.EngineTime)
	if got := heldBy(ctx, t, lab, drained); got != 0 {
		t.Errorf("%s has drained, and got %d containers again", drained.Name, got)
	}
	types(0, "node", "resume", drained.Name)
	must(t, lab.AwaitReady(ctx))

	left := lab.Nodes()[2]
	leave(ctx, t, lab, left)
	rig.Settle(ctx, t, lab, "web", replicas, rig.EngineTime)
	must(t, lab.Rejoin(ctx, left))
	must(t, lab.AwaitReady(ctx))

	starts := w.end()
	if len(w.copies) != replicas || starts <= replicas {
		t.Errorf("the engine told of %d starts of %d tasks, want more than %[3]d of %[3]d", starts, len(w.copies), replicas)
	}
	for _, gap := range w.gaps {
		t.Error(gap)
	}
}

// leave has a node leave the cluster. Its agent must end, and none of its containers may be left.
func leave(ctx context.Context, t *testing.T, lab *lab.Lab, n *lab.Node) {
	t.Helper()
	rig.Typist(ctx, t, lab, n)(0, "leave")
	rig.Eventually(ctx, t, "the agent of "+n.Name+" ends", rig.EngineTime, func(context.Context) error {
		if n.Running() {
			return fmt.Errorf("%s runs", n.Name)
		}
		return nil
	})
	for _, c := range containersOf(ctx, t, lab, n) {
		t.Errorf("%s has left, and its container of %s@%d is still there (%s)", n.Name, c.Task, c.Epoch, c.State)
	}
}

// A slotWatch follows the engine's events, and notes when a task had no running container.
type slotWatch struct {
	stop   context.CancelFunc
	done   chan struct{}
	copies map[string]map[string]bool // IDs of running containers by task; to be read after end
	starts int
	gaps   []string
}

// watchSlots follows the events of the lab's containers until end is called.
func watchSlots(ctx context.Context, t testing.TB, lab *lab.Lab) *slotWatch {
	t.Helper()
	ctx, stop := context.WithCancel(ctx)
	w := &slotWatch{stop: stop, done: make(chan struct{}), copies: map[string]map[string]bool{}}
	with := filters.NewArgs(filters.Arg("type", "container"), filters.Arg("label", "orch.lock"),
		filters.Arg("event", "start"), filters.Arg("event", "die"))
	stream, errs := lab.Engine().Events(ctx, events.ListOptions{Filters: with})
	go func() {
		defer close(w.done)
		for {
			select {
			case e := <-stream:
				if strings.HasPrefix(e.Actor.Attributes["orch.lock"], lab.Dir()+"/") {
					w.note(e)
				}
			case err := <-errs:
				if ctx.Err() == nil {
					w.gaps = append(w.gaps, fmt.Sprintf("the engine's events ended: %v", err))
				}
				return
			}
		}
	}()
	t.Cleanup(func() { w.end() })
	return w
}

func (w *slotWatch) note(e events.Message) {
	task, at := e.Actor.Attributes["orch.task"], time.Unix(0, e.TimeNano).Format("15:04:05.000")
	if w.copies[task] == nil {
		w.copies[task] = map[string]bool{}
	}
	if e.Action == events.ActionStart {
		w.starts++
		w.copies[task][e.Actor.ID] = true
		return
	}
	delete(w.copies[task], e.Actor.ID)
	if len(w.copies[task]) == 0 {
		w.gaps = append(w.gaps,
			fmt.Sprintf("%s: the last running copy of %s ended, %s@%s", at, task, task, e.Actor.Attributes["orch.epoch"]))
	}
}

// end stops watching and returns how many starts there were.
func (w *slotWatch) end() int {
	w.stop()
	<-w.done
	return w.starts
}
