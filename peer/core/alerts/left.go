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

// MayHaveLeftData reports whether this node may hold anonymous volumes of a replacement task that was discarded. That is possible if
// another node has taken back a slot with anonymous volumes, as happens after a partition.
func MayHaveLeftData(w *world.World) bool {
	for _, slots := range w.Index.Slots {
		for _, a := range slots {
			if a.AnonymousVolumes != "" && a.Owner() != w.Self && a.Epoch() > a.OwnedSince()+1 {
				return true
			}
		}
	}
	return false
}

// LeftDataIn checks whether one of this node's anonymous volumes was left behind because its task continues on another node with an older
// volume. If so, it returns the fact to report.
func LeftDataIn(w *world.World, v runtime.TaskVolume) (fact LeftData, ok bool) {
	k := record.SlotKey{Job: v.Job, Incarnation: v.Incarnation, Slot: v.Slot}
	a := w.Slots(k)
	if a == nil || a.Owner() == w.Self || v.Since <= a.OwnedSince() {
		return fact, false
	}
	return LeftData{Volume: v.Name, Slot: k, Path: v.Path, Made: v.Made}, true
}

// leftData returns an event for each job that left data behind in anonymous volumes, after a partition or in a move. Each event describes
// the job's latest such case. Dismissed events are included.
func leftData(in Input) []Event {
	w := in.World
	byJob := map[string]Event{}
	for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
		for f, since := range facts[LeftData](in.Reports[id]) {
			j, a := w.Job(f.Slot.Job), w.Slots(f.Slot)
			current := j != nil && !j.Removed && j.Incarnation() == f.Slot.Incarnation && a != nil
			if !current || f.Made.UnixMilli() <= byJob[f.Slot.Job].At {
				continue
			}

			message := reason.New(reason.PartitionLeftData, f.Slot, w.NameOf(a.Owner()), f.Path, w.NameOf(id), f.Volume)
			alert := newJobAlert(api.AlertDataLeft, j, since, message, reason.RunVolumes)
			alert.Node, alert.Task = w.NameOf(id), f.Slot.String()
			byJob[f.Slot.Job] = Event{alert, record.DismissalKey{Kind: alert.Kind, Name: f.Slot.Job}, f.Made.UnixMilli()}
		}
	}

	leftInMoves(w, byJob)
	return slices.Collect(maps.Values(byJob))
}
