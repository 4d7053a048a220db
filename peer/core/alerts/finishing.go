package alerts

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Only its own node knows of a finishing instance, so it travels in that node's report. It raises no alert, and is shown with its task.

// FinishingDelay is how long an instance has to be finishing before it is reported. Most exit sooner, and so cause no messages.
const FinishingDelay = time.Second

// FinishingInstance says that the node has an instance as described by [world.Finishing].
type FinishingInstance struct {
	Slot     record.SlotKey
	Epoch    uint64
	Stopping bool
}

// The encoding of a [FinishingInstance]. All fields are in the subject, because a change of a detail is sent late.
const (
	kindFinishing    api.AlertKind = "finishing"
	finishingSubject string        = "%s %d %d %d %t"
)

func (f FinishingInstance) encode() Encoded {
	subject := fmt.Sprintf(finishingSubject, f.Slot.Job, f.Slot.Incarnation, f.Slot.Slot, f.Epoch, f.Stopping)
	return Encoded{Kind: kindFinishing, Subject: subject}
}

func decodeFinishing(e Encoded) Fact {
	var f FinishingInstance
	_, _ = fmt.Sscanf(e.Subject, finishingSubject, &f.Slot.Job, &f.Slot.Incarnation, &f.Slot.Slot, &f.Epoch, &f.Stopping)
	return f
}

// FinishingConditions returns the conditions for this node's finishing instances.
func FinishingConditions(w *world.World) (out []Condition) {
	for _, instance := range w.Finishing {
		labels := &instance.Labels
		slot := record.SlotKey{Job: labels.Job, Incarnation: labels.Incarnation, Slot: labels.Slot}
		if w.Now.Sub(instance.Since).Abs() >= FinishingDelay {
			out = append(out, Condition{Fact: FinishingInstance{Slot: slot, Epoch: labels.Epoch, Stopping: instance.Stopping}})
		}
	}
	return out
}

// AddFinishing sets [api.Task.Finishing] from the reports of the live nodes. It calls view only if they have such instances.
func AddFinishing(view func() *world.World, reports map[api.NodeID][]Condition, tasks []api.Task) {
	var w *world.World
	bySlot := map[record.PinKey][]api.FinishingInstance{} // an instance may be of an earlier run, or of a removed job of that name
	for _, id := range slices.Sorted(maps.Keys(reports)) {
		for fact := range factsOfType[FinishingInstance](reports[id]) {
			if w == nil {
				w = view()
			}
			if !w.Node(id).Alive {
				break
			}

			attempt := api.TaskID{Job: fact.Slot.Job, Index: fact.Slot.Slot, Epoch: fact.Epoch}
			instance := api.FinishingInstance{Attempt: attempt.String(), Node: id, NodeName: w.NameOf(id), Stopping: fact.Stopping}
			bySlot[fact.Slot.PinKey()] = append(bySlot[fact.Slot.PinKey()], instance)
		}
	}

	for i := range tasks {
		task := &tasks[i]
		task.Finishing = bySlot[record.SlotKey{Job: task.Job, Slot: task.Index}.PinKey()]
	}
}
