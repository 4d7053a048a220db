package volumes

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// OutdatedOn lists the slot's replicated volumes whose data on the node is outdated, because the tasks moved or a user abandoned it. A
// migration to that node sets such data aside even if it has changed since, because users do not copy replicated volumes by hand.
func OutdatedOn(w *world.World, k record.SlotKey, node api.NodeID) (names []string) {
	replicas, n := w.ReplicasOf(k), w.Node(node)
	if replicas == nil || !n.SetsAside {
		return nil
	}
	for _, name := range replicas.Volumes {
		v := w.Index.Volume(record.VolumeKey{Name: name, Engine: n.Engine()})
		if v.IsOutdated() {
			names = append(names, name)
		}
	}
	return names
}

// VolumesLeftBehind returns a message for users that lists the directories, and the volumes on live nodes, that a migration does not
// transfer. It returns "" if there are none.
func VolumesLeftBehind(w *world.World, plan *Migration) string {
	k, node := plan.Slot, plan.To
	j := w.Index.Jobs[k.Job]
	if j == nil || node == "" {
		return ""
	}

	var messages []string
	for _, name := range plan.Behind {
		if primary := w.PrimaryOf(name); primary != nil && w.IsReachable(primary) {
			messages = append(messages, reason.New(reason.StaysBehind, name, w.NameOf(w.NodeOfVolume(primary))).String())
		}
	}
	if pin := w.Pin(j, k); pin != nil && pin.Node != node && len(pin.PinnedPaths(&j.Spec)) > 0 {
		messages = append(messages, reason.New(reason.DirsStayBehind, reason.List(pin.PinnedPaths(&j.Spec)), w.NameOf(node)).String())
	}
	return reason.Join(messages...)
}

// PickReplica chooses the node whose volume copies a slot will use when a user moves it. The states are the responses of the nodes that
// have copies. The target may be "".
//
// It prefers an intact copy on the target, and then the newest intact copy. It chooses a damaged copy only if that copy is on the target
// and no other can be intact. The error tells the user what to do.
func PickReplica(
	w *world.World, k record.SlotKey, copies *world.Replicas, states map[api.NodeID]effect.ReplicaState, target api.NodeID,
) (api.NodeID, error) {
	var best, silent, damaged api.NodeID
	for _, id := range copies.Nodes {
		state, answered := states[id]
		switch {
		case !answered && !w.Node(id).Left:
			silent = id
		case state.SnapshotTime.IsZero(): // no complete snapshot
		case state.Damaged && (damaged == "" || sameEngine(w, id, target)):
			damaged = id
		case state.Damaged: // another damaged copy was already found
		case sameEngine(w, id, target):
			return target, nil
		case best == "" || state.Compare(states[best]) > 0:
			best = id
		}
	}

	names := strings.Join(copies.Volumes, ", ")
	startEmpty := policy.Recovery(w).AdviseEmpty(w.Index.Jobs[k.Job], k).String()
	tooOld := w.WhyCannotRead(w.Node(best), k)
	switch {
	case tooOld != nil: // that node could neither run the task nor send the volumes elsewhere
		return "", api.Errorf(api.NotMovable, "cannot use the newest copy of %s: %s", names, tooOld)
	case best != "":
		return best, nil
	case silent != "": // its copy may be intact, so do not settle for a damaged one
		return "", api.Errorf(api.NotMovable, "%s has a copy of %s but is not responding", w.NameOf(silent), names).
			WithHint("%s", reason.Join("bring "+w.NameOf(silent)+" back online, then move the task", startEmpty))
	case damaged != "" && sameEngine(w, damaged, target):
		return target, nil
	case damaged != "":
		return "", api.Errorf(api.NotMovable, "no copy of %s is intact", names).
			WithHint("%s", reason.Join(reason.New(reason.ReplicaDamaged, w.NameOf(damaged), names, k).String(), startEmpty))
	}
	return "", api.Errorf(api.NotMovable, "no node has a complete copy of %s", names).
		WithHint(reason.TryRepairReplicas, k, w.NameOf(copies.Nodes[0]))
}

// sameEngine reports whether two nodes are the same or share a container engine, and so have the same volumes.
func sameEngine(w *world.World, a, b api.NodeID) bool {
	return a == b || w.Node(a).Engine() != "" && w.Node(a).Engine() == w.Node(b).Engine()
}

// OnEngineOf reports whether the node is in the given list, or shares a container engine with a node in the list.
func OnEngineOf(w *world.World, node api.NodeID, nodes ...api.NodeID) bool {
	return node != "" && slices.ContainsFunc(nodes, func(id api.NodeID) bool { return sameEngine(w, id, node) })
}

// NodeWithoutData returns a node on which the slot would start with empty volumes. If there is none, it returns an error with advice.
func NodeWithoutData(w *world.World, k record.SlotKey) (api.NodeID, error) {
	j := w.Index.Jobs[k.Job]
	if free := policy.Recovery(w).NodeWithoutData(j, k, policy.Recovery(w).OldDataOf(j, k)); free != "" {
		return free, nil
	}
	return "", api.Errorf(api.NotMovable, "every node that can run %s already has some of its data", k).
		WithHint("%s", policy.Recovery(w).AdviseReplica(k))
}

// KeepPrimary returns the records for a user's decision to keep the primary's current data. The records start a new [Manager.Term],
// so a copy with newer data sets that data aside and follows the primary again.
func (m *Manager) KeepPrimary(volumes []string, now time.Time) ([]gossip.Record, error) {
	var out []*record.Volume
	for _, name := range volumes {
		if primary := record.PrimaryOf(m.index.Volumes[name]); primary != nil {
			next := *primary
			next.Outrank(primary)
			next.Stamp = m.writer.Next(primary.Stamp)
			out = append(out, &next)
		}
	}
	return record.EncodeVolumes(out, now)
}

// LostAtPrimary returns the error for a user who moves a slot to its primary node after that node has lost the listed volumes.
func LostAtPrimary(w *world.World, k record.SlotKey, primary api.NodeID, lost []string) error {
	return api.Errorf(api.NotMovable, "%s has lost its volume %s", w.NameOf(primary), strings.Join(lost, ", ")).
		WithHint("%s; %s", policy.Recovery(w).AdviseReplica(k), reason.New(reason.HintStartEmpty, k, w.NameOf(primary)))
}

// MountsLeftOut returns a warning that file systems mounted inside a task's volumes stay on the node when the task moves. It returns "" if
// there are no mounts.
func MountsLeftOut(w *world.World, mounts []string, node api.NodeID) string {
	if len(mounts) == 0 {
		return ""
	}
	return reason.New(reason.MountsLeftOut, reason.List(mounts), w.NameOf(node)).String()
}

// MountsLeftOutOf returns the [MountsLeftOut] warning for the mount points recorded inside the volumes of the slot's group, or "".
func MountsLeftOutOf(w *world.World, k record.SlotKey) string {
	g := w.GroupOf(k)
	if mounts := mountsOf(w, g); len(mounts) > 0 {
		for _, name := range g.Volumes {
			if primary := w.PrimaryOf(name); primary != nil {
				return MountsLeftOut(w, mounts, w.NodeOfVolume(primary))
			}
		}
	}
	return ""
}

// mountsOf lists the mount points below the volumes of a group, as their primary has recorded them.
func mountsOf(w *world.World, group record.VolumeGroup) (all reason.List) {
	for _, name := range group.Volumes {
		if primary := w.PrimaryOf(name); primary != nil {
			all = append(all, primary.Mounts...)
		}
	}
	return all
}

// OwnReplicas lists the volumes that this node keeps copies of. It returns one list per volume group, because a group's copies share one
// snapshot.
func OwnReplicas(w *world.World) (out [][]string) {
	seen := map[string]bool{}
	for _, name := range w.Index.ReplicatedVolumes() {
		if seen[name] || !w.Index.HasReplica(name, w.Engine) {
			continue
		}

		names := []string{name}
		if slots := w.Index.SlotsMounting(name); len(slots) > 0 && w.HasData(name) && !w.Index.IsSplit(slots[0]) {
			names = w.GroupOf(slots[0]).Volumes
		}

		for _, name := range names {
			seen[name] = true
		}
		out = append(out, names)
	}
	return out
}

// RefuseMove returns an error if a user must not move the slot to the target, which may be "". The target must be able to read the job.
// Unless withoutData is set, the task must also be able to start there: no volume may be partly restored, and [refuseLeavingDirectories]
// must pass.
func RefuseMove(w *world.World, k record.SlotKey, target api.NodeID, withoutData bool) error {
	if why := w.WhyCannotRead(w.Node(target), w.GroupOf(k).Slots...); why != nil && !hasAllData(w, k, target) {
		return api.Errorf(api.NotMovable, "%s", why)
	}
	if held := policy.GateAtHolder(w, w.Job(k.Job), k).In(policy.DataUnfilled); held != nil && !withoutData {
		return api.Errorf(api.NotMovable, "%s %s", k, held.Why)
	}
	if withoutData || target == "" {
		return nil
	}
	return refuseLeavingDirectories(w, k, target)
}

// refuseLeavingDirectories returns an error if moving the slot would stop a running task of its group that cannot start on the target. This
// affects tasks that are constrained to the node with their host directories, as orch deploy does for bind mounts. The directories would
// immediately count as moved, but the named volumes would never follow.
func refuseLeavingDirectories(w *world.World, k record.SlotKey, to api.NodeID) error {
	g := w.GroupOf(k)
	if len(g.Volumes) == 0 {
		return nil
	}

	for _, slot := range g.Slots {
		j, a := w.Job(slot.Job), w.Slots(slot)

		// Only tasks that are running with host directories on another live node are affected.
		if j == nil || a == nil || a.State != api.Running || a.Owner() == to || !w.Node(a.Owner()).Up() || w.Pin(j, slot) == nil {
			continue
		}

		if misfit := w.WhyConstraintUnmet(j, w.Node(to)); misfit != nil {
			return api.Errorf(api.NotMovable, "%s mounts host directories on %s, and %s %s", slot, w.NameOf(a.Owner()), w.NameOf(to), misfit).
				WithHint("stop %s, copy the directories to %s, move the task, and deploy it there", slot.Job, w.NameOf(to))
		}
	}
	return nil
}

// hasAllData reports whether the node has all of the slot's data.
func hasAllData(w *world.World, k record.SlotKey, node api.NodeID) bool {
	h := w.DataHolders(w.Job(k.Job), k)
	return h != nil && slices.Contains(h.Nodes, node)
}
