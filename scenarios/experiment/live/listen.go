package live

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// listenAgain is the pause before a node that did not answer is asked for events again.
const listenAgain = 50 * time.Millisecond

// listen records what a node reports until ctx ends. A node that starts again is listened to again.
func (x *run) listen(ctx context.Context, n *lab.Node) {
	for ctx.Err() == nil {
		if n.Running() {
			_ = n.Service().Events(ctx, api.EventFilter{Follow: true, Since: x.began}, x.hear) // the node may have been killed
		}
		timing.Sleep(ctx, listenAgain) // the loop ends with ctx
	}
}

// hear records an event of a node, or corrects its time if another node has reported it. It never fails.
func (x *run) hear(e api.Event) error {
	if e.UID == "" || e.Type == api.EventMark || e.Type == api.EventReset {
		return nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()

	at := seconds(e.Time.Sub(x.began))
	if i, known := x.heard[e.UID]; known {
		// The first node to notice something counts. A start is an exception: a node that has missed a version of the task's record
		// reports when the start began, and the others when it succeeded.
		isBetter := at < x.events[i].At
		if e.Type == api.EventTaskRunning {
			isBetter = at > x.events[i].At
		}
		if isBetter {
			x.events[i].At = at
			x.replayed = nil
		}
		return nil
	}

	own := results.Event{At: at, What: string(e.Type), Job: e.Job, Task: e.Task, Epoch: e.Epoch, Text: e.Message}
	if e.NodeName != "" {
		own.Nodes = []string{e.NodeName}
	}

	// An attempt that takes over a running instance reports the start of that instance, which is already recorded.
	if e.Type == api.EventTaskRunning {
		placed := x.placedAt(own)
		own.Adopted = at < placed
		own.At = max(at, placed)
	}

	x.heard[e.UID] = len(x.events)
	x.events = append(x.events, own)
	x.replayed = nil
	return nil
}

// placedAt returns when the attempt of an event was placed, or 0 if that is unknown. The caller holds x.mu.
func (x *run) placedAt(of results.Event) float64 {
	for _, e := range slices.Backward(x.events) {
		if e.What == string(api.EventTaskPlaced) && e.Task == of.Task && e.Epoch == of.Epoch && slices.Equal(e.Nodes, of.Nodes) {
			return e.At
		}
	}
	return 0
}
