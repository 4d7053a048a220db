package alerts

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// A task whose only data is in its image's anonymous volumes is replaced while its node is cut off. When the partition heals, the original
// task keeps running, without the data that its replacement wrote. The replacement's node reports those volumes as [LeftData].

// MayHaveLeftData reports whether this node should look for orphaned anonymous volumes. During a network partition, it may
// have run a replacement for another node's task. If that node has taken the task back, the replacement's volumes are
// still here.
func MayHaveLeftData(w *world.World) bool {
	for _, tasks := range w.Index.Slots {
		for _, task := range tasks {
			if task.AnonymousVolumes == "" || task.Owner() == w.Self {
				continue
			}

			// The epoch rises each time the task is assigned, so losing the task and taking it back adds at least two.
			if task.Epoch() > task.OwnedSince()+1 {
				return true
			}
		}
	}
	return false
}

// LeftDataIn checks whether one of this node's anonymous volumes was left behind because its task continues on another node with an older
// volume. If so, it returns the fact to report.
func LeftDataIn(w *world.World, volume runtime.TaskVolume) (fact LeftData, ok bool) {
	slot := record.SlotKey{Job: volume.Job, Incarnation: volume.Incarnation, Slot: volume.Slot}
	task := w.AssignmentOf(slot)
	if task == nil || task.Owner() == w.Self || volume.Since <= task.OwnedSince() {
		return fact, false
	}
	return LeftData{Volume: volume.Name, Slot: slot, Path: volume.Path, CreatedAt: volume.Made}, true
}

// leftDataEvents returns an event for each job that left data behind in anonymous volumes, after a partition or in a move.
// Each event describes the job's latest such case. Dismissed events are included.
func leftDataEvents(in Input) []Event {
	byJob := map[string]Event{}
	addDataLeftByPartitions(in, byJob)
	addDataLeftByMoves(in.World, byJob)
	return slices.Collect(maps.Values(byJob))
}

// addDataLeftByPartitions finds anonymous volumes that were written by a temporary replacement task during a network
// partition. It stores the latest such event of each job in byJob.
func addDataLeftByPartitions(in Input, byJob map[string]Event) {
	w := in.World
	for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
		for data, since := range factsOfType[LeftData](in.Reports[id]) {
			slot := data.Slot
			job := jobOfIncarnation(w, slot.Job, slot.Incarnation)
			task := w.AssignmentOf(slot)
			if job == nil || task == nil {
				continue
			}

			// Keep only the latest event of each job.
			createdAt := data.CreatedAt.UnixMilli()
			if createdAt <= byJob[slot.Job].At {
				continue
			}

			reporter := w.NameOf(id)
			message := reason.New(reason.PartitionLeftData, slot, w.NameOf(task.Owner()), data.Path, reporter, data.Volume)
			alert := newJobAlert(api.AlertDataLeft, job, since, message, reason.RunVolumes)
			alert.Node = reporter
			alert.Task = slot.String()
			byJob[slot.Job] = newEvent(alert, slot.Job, createdAt)
		}
	}
}
