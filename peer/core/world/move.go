package world

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// OldData is data of a slot on one node that its tasks do not use any more.
type OldData struct {
	node   api.NodeID
	on     string // the name of the node
	volume string // its name; "" if the data is in directories
	paths  string // those directories
	until  time.Time
	shows  bool          // it is a copy that another node has kept up to date until then
	age    time.Duration // since then
}

// OldDataOf lists the copies of the data of slot k that its tasks do not use, the newest first.
func (w *World) OldDataOf(j *record.Job, k record.SlotKey) (out []OldData) {
	if w.Pins == nil || w.Volumes == nil || j == nil || j.Lifecycle().Global {
		return nil
	}
	add := func(node api.NodeID, volume, paths string, until time.Time, shows bool) {
		out = append(out, OldData{node, w.NameOf(node), volume, paths, until, shows, w.Now.Sub(until)})
	}
	if h := w.Pins(k.Pin()); h != nil {
		for _, l := range h.Left {
			paths := slices.DeleteFunc(j.Spec.Data(), func(path string) bool { return !slices.Contains(l.Sources, path) })
			if len(paths) > 0 {
				add(l.Node, "", strings.Join(paths, ", "), l.Until, false)
			}
		}
	}
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		used := w.PrimaryFor(j, k, name)
		for _, v := range w.Volumes(name) {
			if v == used || v.Shared || v.Unused && !v.Replica || v.Replica && v.SnapshotTime.IsZero() {
				continue
			}
			until := v.LeftAt
			if v.Replica {
				until = v.SnapshotTime
			}
			if until.IsZero() { // the second release does not note that; then the tasks left when the other copy was made
				until = time.UnixMilli(int64(v.Stamp.Major))
				if used != nil && used.Stamp.Major > v.Stamp.Major {
					until = time.UnixMilli(int64(used.Stamp.Major))
				}
			}
			for _, id := range w.NodesWith(v) {
				add(id, name, "", until, v.Replica)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b OldData) int { return b.until.Compare(a.until) })
	return out
}

// refuseOldData returns the refusal of a slot of which this node has only an old copy, or nil.
func (w *World) refuseOldData(j *record.Job, k record.SlotKey) *api.Refusal {
	old := w.OldDataOf(j, k)
	i := slices.IndexFunc(old, func(o OldData) bool { return o.node == w.Self })
	if i < 0 {
		return nil
	}
	return &api.Refusal{Code: bidding.CodeDataElsewhere, Retry: bidding.RetryNever, Reason: reason.New(reason.OnlyOldData, old[i], k, old[i].on).String()}
}

// LiveOldData returns the old copy of slot k that a live node has, and what a user can do about it, or nil.
func (w *World) LiveOldData(j *record.Job, k record.SlotKey, old []OldData) (o OldData, hint *reason.Reason) {
	i := slices.IndexFunc(old, func(o OldData) bool { return w.Node(o.node).Up() })
	if i < 0 {
		return o, nil
	}
	o = old[i]
	instead := reason.New(reason.DeletePaths, o.paths, o.on)
	if free := w.NodeWithout(j, k, old); free != "" {
		instead = reason.New(reason.StartsFree, k, w.NameOf(free))
	} else if o.volume != "" {
		instead = reason.New(reason.DeleteVolume, o.volume, o.on)
	}
	return o, reason.New(reason.StartsOld, k, o.on, instead)
}

// AdviseOldData says how a person starts slot k of j with the newest old copy that a live node other than its home has, or returns nil.
func (w *World) AdviseOldData(j *record.Job, k record.SlotKey, home api.NodeID) *reason.Reason {
	for _, o := range w.OldDataOf(j, k) {
		if o.node != home && w.Node(o.node).Up() {
			return reason.New(reason.OnlyOldData, o, k, o.on)
		}
	}
	return nil
}

// NodeWithout returns a node that could run slot k of j and has no copy of its data, or "". Of several it is the first by name.
func (w *World) NodeWithout(j *record.Job, k record.SlotKey, old []OldData) (first api.NodeID) {
	copies := w.ReplicasOf(k)
	for id, n := range w.Nodes {
		if n.Up() && !n.Moving() && !n.Cordoned() && slices.Contains(n.Drivers, j.Spec.Driver) && w.Misfit(j, n) == nil &&
			!slices.ContainsFunc(old, func(o OldData) bool { return o.node == id }) && (copies == nil || !slices.Contains(copies.Nodes, id)) &&
			(first == "" || w.NameOf(id) < w.NameOf(first)) {
			first = id
		}
	}
	return first
}
