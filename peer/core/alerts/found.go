package alerts

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A machine that was in another cluster may have the newest data of a volume, while tasks use another one of that name. No list of
// volumes shows them. So nodes look for such volumes, and report a [Condition] of the kind data_found for each.

// VolumesElsewhere lists the volumes whose primaries are on other engines, and of which this node's engine should have no data, sorted.
func VolumesElsewhere(w *world.World) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.Index.Volumes)), func(name string) bool { return !isElsewhere(w, name, w.Engine) })
}

// isElsewhere reports whether tasks use the named volume on another engine, and nothing explains why this engine would have data
// in it too. The record of a replica does not: its data lie beside the volume.
func isElsewhere(w *world.World, name, engine string) bool {
	primary, own := w.PrimaryOf(name), w.Index.Volume(record.VolumeKey{Name: name, Engine: engine})
	return engine != "" && primary != nil && !primary.Shared && primary.MigrateTo == "" &&
		(own == nil || own.Replica && !own.Removed && !own.Diverged && own.LeftAt.IsZero())
}

// foundDetail is the form of the detail of such a condition: incarnation, whether it is only a replica, and Unix seconds or 0.
const foundDetail = "%d %t %d"

// DataFound returns the condition that this node's engine has data, or only a replica, in the named volume of that incarnation. Changed
// is when they last changed, or zero.
func DataFound(name string, incarnation int64, replica bool, changed time.Time) Condition {
	return Condition{Kind: api.AlertDataFound, Subject: name, Detail: fmt.Sprintf(foundDetail, incarnation, replica, max(changed.Unix(), 0))}
}

// foundData returns an event for each volume and engine with such a condition, dismissed or not.
func foundData(in Input) (out []Event) {
	w := in.World
	for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
		for _, c := range in.Reports[id] {
			if c.Kind != api.AlertDataFound || !isElsewhere(w, c.Subject, w.Node(id).Engine()) || w.Index.OnEachNode(c.Subject) {
				continue
			}
			n := w.Node(id)
			key := record.DismissalKey{Kind: c.Kind, Name: c.Subject, Engine: n.Engine()}
			if slices.ContainsFunc(out, func(e Event) bool { return e.Key == key }) { // nodes share the engine
				continue
			}
			var incarnation, changed int64
			found := bidding.Found{Volume: c.Subject}
			_, _ = fmt.Sscanf(c.Detail, foundDetail, &incarnation, &found.Replica, &changed) // the alert does without them
			if changed > 0 {
				found.Changed = time.Unix(changed, 0)
			}
			if found.Replica && w.Index.HasReplica(c.Subject, n.Engine()) {
				continue
			}
			a := ofFound(w, n, found)
			a.Since = c.Since
			out = append(out, Event{a, key, incarnation})
		}
	}
	return out
}

// ofFound returns the alert that n has data, or only a replica, in a volume.
func ofFound(w *world.World, n *world.Node, found bidding.Found) api.Alert {
	name := found.Volume
	node, primary := w.NameOf(n.ID), w.PrimaryOf(name)
	a := api.Alert{ID: ID(api.AlertDataFound, name, n.ID.Short()), Kind: api.AlertDataFound, About: "volume " + name, Volume: name, Node: node}
	has, flag := reason.New(reason.FoundData, node, name, found.Age()), ""
	if found.Replica {
		has = reason.New(reason.FoundReplica, node, name, found.Age())
	}
	if found.Replica || w.Index.HasReplica(name, n.Engine()) { // a plain move would bring the data along
		flag = " --without-data"
	}
	if primary.Awaited() {
		a.Message, a.Command = reason.New(reason.FoundAwaited, has).String(), fmt.Sprintf(reason.RunTake, name, argument(w, n))
		return a
	}
	task := "TASK"
	if slots := w.Index.SlotsMounting(name); len(slots) > 0 {
		task = slots[0].String()
	}
	a.Message = reason.New(reason.FoundUnused, has, w.NameOf(w.NodeOfVolume(primary)), task, argument(w, n)+flag).String()
	a.Command = fmt.Sprintf(reason.RunDismiss, name)
	return a
}
