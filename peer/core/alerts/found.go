package alerts

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A machine that was in another cluster may have the newest data of a volume, while tasks use another one of that name. No list of
// volumes shows them. So nodes look for such volumes, and report a [Condition] of the kind data_found for each.

// VolumesElsewhere lists the volumes whose primaries are on other engines, and of which this node's engine has no record, sorted.
func VolumesElsewhere(w *world.World) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.Index.Volumes)), func(name string) bool { return !isElsewhere(w, name, w.Engine) })
}

// isElsewhere reports whether tasks use the named volume on another engine, and nothing explains why this engine would have one too.
func isElsewhere(w *world.World, name, engine string) bool {
	primary := w.PrimaryOf(name)
	return engine != "" && primary != nil && !primary.Shared && primary.MigrateTo == "" &&
		w.Index.Volume(record.VolumeKey{Name: name, Engine: engine}) == nil
}

// replicaMark ends the detail of a condition whose volume is only a replica.
const replicaMark = " copy"

// DataFound returns the condition that this node's engine has data, or only a replica, in the named volume of that incarnation.
func DataFound(name string, incarnation int64, replica bool) Condition {
	c := Condition{Kind: api.AlertDataFound, Subject: name, Detail: strconv.FormatInt(incarnation, 10)}
	if replica {
		c.Detail += replicaMark
	}
	return c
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
			detail, replica := strings.CutSuffix(c.Detail, replicaMark)
			incarnation, _ := strconv.ParseInt(detail, 10, 64) // it only tells one volume of that name from the next
			a := ofFound(w, n, c.Subject, replica)
			a.Since = c.Since
			out = append(out, Event{a, key, incarnation})
		}
	}
	return out
}

// ofFound returns the alert that n has data, or only a replica, in the named volume.
func ofFound(w *world.World, n *world.Node, name string, replica bool) api.Alert {
	node, primary := w.NameOf(n.ID), w.PrimaryOf(name)
	a := api.Alert{ID: ID(api.AlertDataFound, name, n.ID.Short()), Kind: api.AlertDataFound, About: "volume " + name, Volume: name, Node: node}
	has := reason.New(reason.FoundData, node, name)
	if replica {
		has = reason.New(reason.FoundReplica, node, name)
	}
	if primary.Awaited() {
		a.Message, a.Command = reason.New(reason.FoundAwaited, has).String(), fmt.Sprintf(reason.RunTake, name, argument(w, n))
		return a
	}
	task := "TASK"
	if slots := w.Index.SlotsMounting(name); len(slots) > 0 {
		task = slots[0].String()
	}
	a.Message = reason.New(reason.FoundUnused, has, w.NameOf(w.NodeOfVolume(primary)), task, argument(w, n)).String()
	a.Command = fmt.Sprintf(reason.RunDismiss, name)
	return a
}
