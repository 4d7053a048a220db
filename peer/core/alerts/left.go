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

// A task that has only the unnamed volumes of its image is replaced while its node is cut off. When the partition heals, the older
// task stays, and lacks what its replacement has written. The node of the replacement reports [LeftData] for these volumes.

// MayHaveLeftData reports whether another node may have reclaimed a slot with unnamed volumes.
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

// LeftIn returns the fact about v, an unnamed volume of this node, if its task goes on with one that is older.
func LeftIn(w *world.World, v runtime.TaskVolume) (fact LeftData, ok bool) {
	k := record.SlotKey{Job: v.Job, Incarnation: v.Incarnation, Slot: v.Slot}
	a := w.Slots(k)
	if a == nil || a.Owner() == w.Self || v.Since <= a.OwnedSince() {
		return fact, false
	}
	return LeftData{Volume: v.Name, Slot: k, Path: v.Path, Made: v.Made}, true
}

// leftData returns an event for each job of which nodes report [LeftData], or that has left data in a move, dismissed
// or not. It is about the latest of these.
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

			message := reason.New(reason.NewerLeft, f.Slot, w.NameOf(a.Owner()), f.Path, w.NameOf(id), f.Volume)
			alert := ofJob(api.AlertDataLeft, j, since, message, reason.RunVolumes)
			alert.Node, alert.Task = w.NameOf(id), f.Slot.String()
			byJob[f.Slot.Job] = Event{alert, record.DismissalKey{Kind: alert.Kind, Name: f.Slot.Job}, f.Made.UnixMilli()}
		}
	}

	leftInMoves(w, byJob)
	return slices.Collect(maps.Values(byJob))
}
