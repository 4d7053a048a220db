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

// A host that belonged to another cluster may have the newest data of a volume, while tasks use a different volume with the same name. That
// data does not appear in any volume listing, so nodes search for it and report it as [FoundData].

// VolumesElsewhere returns the sorted names of the volumes whose primary is on another engine and that are not expected to contain data on
// this node's engine.
func VolumesElsewhere(w *world.World) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.Index.Volumes)), func(name string) bool { return !isElsewhere(w, name, w.Engine) })
}

// isElsewhere reports whether the named volume's primary is on another engine and no record explains why the volume would also contain data
// on the given engine. An ordinary copy is no explanation, because a copy is stored outside the volume.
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

// A finding is data left by a previous cluster (see [FoundData]), together with the node that reported it.
type finding struct {
	bidding.Found
	node        *world.Node
	incarnation int64
	since       time.Time
}

// findings collects the nodes' reports of data left by a previous cluster, keyed by volume name. Each volume has at most one finding per
// engine.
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

			// Nodes that share an engine report the same data.
			if slices.ContainsFunc(out[f.Volume], func(other finding) bool { return other.Engine == f.Engine }) {
				continue
			}

			// Ignore a copy that this cluster has a record of.
			if !f.Replica || !w.Index.HasReplica(f.Volume, f.Engine) {
				out[f.Volume] = append(out[f.Volume], f)
			}
		}
	}
	return out
}

// foundData returns an event for each volume and engine with data left by a previous cluster, including dismissed events. The events of one
// volume are ordered newest data first.
func foundData(in Input) (out []Event) {
	w := in.World
	byVolume := findings(in)
	for _, name := range slices.Sorted(maps.Keys(byVolume)) {
		all := byVolume[name]

		// A move preserves file times, so ties go to the volume that was created later, which is the target of the move.
		slices.SortStableFunc(all, func(a, b finding) int {
			return cmp.Or(bidding.NewestFirst(a.Found, b.Found), cmp.Compare(b.incarnation, a.incarnation))
		})

		for i, f := range all {
			a := foundDataAlert(w, f.node, f.Found)
			a.Since = f.since

			// Rank the findings only while the volume still awaits its data. Otherwise the volume in use may be the newest.
			if len(all) > 1 && w.PrimaryOf(name).Awaited() {
				a.Message = withAgeRank(w, all, i, a.Message)
			}
			if w.PrimaryOf(name).Awaited() && someNodeStillSearches(w, all) {
				a.Message = reason.New(reason.FoundSoFar, a.Message).String()
			}
			out = append(out, Event{a, record.DismissalKey{Kind: a.Kind, Name: name, Engine: f.Engine}, f.incarnation})
		}
	}
	return out
}

// NodeWithNewerData returns the name of the node with the newest data that a previous cluster left in the named volume. It returns ""
// unless that data is known to be newer than the data found on the given engine, or if the newest data is only a copy.
func NodeWithNewerData(in Input, name, engine string) string {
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
		if n.Up() && !reported && !hasLasted(w, n.Since, redetectTime) {
			return true
		}
	}
	return false
}

// withAgeRank extends the alert message for the finding at index i with how its age compares to the other findings. The slice must hold at
// least two findings of one volume, sorted newest first.
func withAgeRank(w *world.World, all []finding, i int, message string) string {
	first := all[0]
	tiesWithFirst := func(f finding) bool { return bidding.NewestFirst(first.Found, f.Found) == 0 }
	isLater := func(f finding) bool { return !f.Changed.Before(first.Changed) && f.Replica != first.Replica }
	undated := slices.ContainsFunc(all, func(f finding) bool { return f.Changed.IsZero() })

	switch {
	case undated, tiesWithFirst(all[1]) && tiesWithFirst(all[i]):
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

// foundDataAlert builds the alert for data, or a copy, that a previous cluster left in a volume on the given node. The alert explains how
// to start using that data.
func foundDataAlert(w *world.World, n *world.Node, found bidding.Found) api.Alert {
	name := found.Volume
	node, primary := w.NameOf(n.ID), w.PrimaryOf(name)
	a := api.Alert{ID: ID(api.AlertDataFound, name, n.ID.Short()), Kind: api.AlertDataFound, About: "volume " + name, Volume: name, Node: node}

	summary := reason.New(reason.FoundData, node, name, found.Age())
	flag := ""
	if found.Replica {
		summary = reason.New(reason.FoundReplica, node, name, found.Age())
	}

	// A plain move would bring the task's current data along.
	if found.Replica || w.Index.HasReplica(name, n.Engine()) {
		flag = " --without-data"
	}

	if primary.Awaited() {
		a.Message = reason.New(reason.FoundAwaited, summary, primary.NodeName).String()
		a.Command = fmt.Sprintf(reason.RunVolumeCreate, name, nodeArgument(w, n))
		return a
	}

	task := "TASK"
	if slots := w.Index.SlotsMounting(name); len(slots) > 0 {
		task = slots[0].String()
	}
	a.Message = reason.New(reason.FoundUnused, summary, w.NameOf(w.NodeOfVolume(primary)), task, nodeArgument(w, n)+flag).String()
	a.Command = fmt.Sprintf(reason.RunDismiss, name)
	return a
}
