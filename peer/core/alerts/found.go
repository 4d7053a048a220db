package alerts

import (
	"cmp"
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
// volumes shows them. So nodes look for such volumes, and report [FoundData] for each.

// VolumesElsewhere lists the volumes whose primaries are on other engines, and of which this node's engine should have no data, sorted.
func VolumesElsewhere(w *world.World) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.Index.Volumes)), func(name string) bool { return !isElsewhere(w, name, w.Engine) })
}

// isElsewhere reports whether tasks use the named volume on another engine, and nothing explains why this engine would have data
// in it too. The record of a replica does not: its data lie beside the volume.
func isElsewhere(w *world.World, name, engine string) bool {
	primary := w.PrimaryOf(name)
	if engine == "" || primary == nil || primary.Shared || primary.MigrateTo != "" {
		return false
	}
	own := w.Index.Volume(record.VolumeKey{Name: name, Engine: engine})
	if own == nil {
		return true
	}
	return own.Replica && !own.Removed && !own.Diverged && own.LeftAt.IsZero()
}

// A finding is [FoundData] with the node that reports them.
type finding struct {
	bidding.Found
	node        *world.Node
	incarnation int64
	since       time.Time
}

// findings returns one finding for each volume and engine, by the name of the volume.
func findings(in Input) map[string][]finding {
	w := in.World
	out := map[string][]finding{}
	for _, id := range slices.Sorted(maps.Keys(in.Reports)) {
		n := w.Node(id)
		for data, since := range facts[FoundData](in.Reports[id]) {
			if !isElsewhere(w, data.Volume, n.Engine()) || w.Index.OnEachNode(data.Volume) {
				continue
			}

			f := finding{
				Found: bidding.Found{Volume: data.Volume, Engine: n.Engine(), Replica: data.Replica, Changed: data.Changed},
				node:  n, incarnation: data.Incarnation, since: since,
			}

			if slices.ContainsFunc(out[f.Volume], func(other finding) bool { return other.Engine == f.Engine }) { // nodes share the engine
				continue
			}
			if !f.Replica || !w.Index.HasReplica(f.Volume, f.Engine) {
				out[f.Volume] = append(out[f.Volume], f)
			}
		}
	}
	return out
}

// foundData returns an event for each finding, dismissed or not. Of those of one volume, the newest comes first.
func foundData(in Input) (out []Event) {
	w := in.World
	byVolume := findings(in)
	for _, name := range slices.Sorted(maps.Keys(byVolume)) {
		all := byVolume[name]
		slices.SortStableFunc(all, func(a, b finding) int { // a move keeps the times of files, but its target was made later
			return cmp.Or(bidding.NewestFirst(a.Found, b.Found), cmp.Compare(b.incarnation, a.incarnation))
		})

		for i, f := range all {
			a := ofFound(w, f.node, f.Found)
			a.Since = f.since
			if len(all) > 1 && w.PrimaryOf(name).Awaited() { // else the newest data may be those that tasks use
				a.Message = ranked(w, all, i, a.Message)
			}
			if w.PrimaryOf(name).Awaited() && someNodeStillSearches(w, all) {
				a.Message = reason.New(reason.FoundSoFar, a.Message).String()
			}
			out = append(out, Event{a, record.DismissalKey{Kind: a.Kind, Name: name, Engine: f.Engine}, f.incarnation})
		}
	}
	return out
}

// NewerFound returns the name of the node with the newest data that a previous cluster left in the named volume. It returns "" unless
// that data is newer than the data on engine.
func NewerFound(in Input, name, engine string) string {
	all := findings(in)[name]
	i := slices.IndexFunc(all, func(f finding) bool { return f.Engine == engine })
	if i < 0 || all[i].Changed.IsZero() {
		return ""
	}

	newest := slices.MinFunc(all, func(a, b finding) int { return bidding.NewestFirst(a.Found, b.Found) })
	if newest.Replica || !newest.Changed.After(all[i].Changed) {
		return ""
	}
	return in.World.NameOf(newest.node.ID)
}

// someNodeStillSearches reports whether a node without a finding joined so recently that it may not have searched its volumes yet.
func someNodeStillSearches(w *world.World, all []finding) bool {
	for _, n := range w.Nodes {
		reported := slices.ContainsFunc(all, func(f finding) bool { return f.Engine == n.Engine() })
		if n.Up() && !reported && !hasLasted(w, n.Since, lookTime) {
			return true
		}
	}
	return false
}

// ranked adds to the message about all[i] how its age compares. All has the findings of one volume, the newest first.
func ranked(w *world.World, all []finding, i int, message string) string {
	first := all[0]
	isLevel := func(f finding) bool { return bidding.NewestFirst(first.Found, f.Found) == 0 }
	isLater := func(f finding) bool { return !f.Changed.Before(first.Changed) && f.Replica != first.Replica }
	undated := slices.ContainsFunc(all, func(f finding) bool { return f.Changed.IsZero() })

	switch {
	case undated, isLevel(all[1]) && isLevel(all[i]):
		return reason.New(reason.FoundUnranked, len(all), message).String()
	case isLater(all[i]):
		return message
	case i > 0:
		return reason.New(reason.FoundOlder, w.NameOf(first.node.ID), message).String()
	}

	newest := reason.New(reason.FoundNewest, len(all), message)
	if at := slices.IndexFunc(all, isLater); at >= 0 {
		newest = reason.New(reason.FoundLater, newest, w.NameOf(all[at].node.ID))
	}
	return newest.String()
}

// ofFound returns the alert that n has data, or only a replica, in a volume.
func ofFound(w *world.World, n *world.Node, found bidding.Found) api.Alert {
	name := found.Volume
	node, primary := w.NameOf(n.ID), w.PrimaryOf(name)
	a := api.Alert{ID: ID(api.AlertDataFound, name, n.ID.Short()), Kind: api.AlertDataFound, About: "volume " + name, Volume: name, Node: node}

	has := reason.New(reason.FoundData, node, name, found.Age())
	flag := ""
	if found.Replica {
		has = reason.New(reason.FoundReplica, node, name, found.Age())
	}
	if found.Replica || w.Index.HasReplica(name, n.Engine()) { // a plain move would bring the data along
		flag = " --without-data"
	}

	if primary.Awaited() {
		a.Message = reason.New(reason.FoundAwaited, has, primary.NodeName).String()
		a.Command = fmt.Sprintf(reason.RunTake, name, argument(w, n))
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
