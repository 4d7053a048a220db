package status

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// showMigration adds the progress or the error of a user-requested volume move to the API task. It covers only the slot's volumes on
// engines where the slot has no active task.
func showMigration(w *world.World, t *api.Task, j *record.Job, k record.SlotKey) {
	var sending *reason.Reason
	for _, name := range j.Spec.BindingVolumes(k.Slot) {
		v := w.PrimaryOf(name)
		if v == nil || v.MigrateTo == "" || !w.IsReachable(v) || w.IsActiveOn(k, v.Key.Engine) {
			continue
		}

		from, to := w.NameOf(w.NodeOfVolume(v)), w.NameOf(v.MigrateTo)
		if v.MigrationError != "" {
			t.Stays = reason.New(reason.NotMigratedYet, to, v.MigrationError, k, from).String()
			return
		}
		sending = reason.New(reason.Migrating, "to "+to+": volume "+name+" from "+from)
	}
	if sending != nil {
		setReason(t, sending)
	}
}

// HomeAfterMove returns the node that the task will show as its home once its volumes have migrated to the target node. Several nodes can
// share an engine, so a stopped or completed task shows the first node of the target's engine.
func HomeAfterMove(w *world.World, t api.Task, target api.NodeID) api.NodeID {
	if t.Desired != "stopped" && t.State != api.Complete {
		return target
	}
	return w.NodesWith(&record.Volume{Node: target, Key: record.VolumeKey{Engine: w.Node(target).Engine()}})[0]
}

// volumesToEvacuate returns the volumes that must move off the node before it can finish draining or leaving. It returns nil once the drain
// deadline has passed.
func volumesToEvacuate(w *world.World, n *world.Node) []*record.Volume {
	if !n.Alive || !n.IsEvacuating() || w.DrainTimedOut(n) {
		return nil
	}
	return policy.Moves(w).NeededOn(n.ID)
}

// whyNotDrained explains which volumes are stuck on a draining or leaving node, for [api.Node.Stays]. It returns nil while any of these
// volumes is still moving. Volumes with an active task are skipped, because the task reports its own reason.
func whyNotDrained(w *world.World, n *world.Node) (all []string) {
	active := func(k record.SlotKey) bool { return w.IsActiveOn(k, n.Engine()) }
	for _, v := range volumesToEvacuate(w, n) {
		slots := policy.Moves(w).SlotsNeeding(v)
		if slices.ContainsFunc(slots, active) {
			continue
		}

		why := whyVolumeStays(w, n, v, slots[0])
		if why == nil {
			return nil
		}
		all = append(all, reason.New(reason.VolumeStays, v.Key.Name, slots[0].Job, why).String())
	}
	return all
}

// whyVolumeStays explains why a primary volume, which the given slot needs, is not moving off the node. It returns nil if nothing blocks
// the move.
func whyVolumeStays(w *world.World, n *world.Node, v *record.Volume, k record.SlotKey) *reason.Reason {
	group, j := policy.Moves(w).GroupAt(v), w.Index.Jobs[k.Job]
	awaitsStart := w.Wants(j, k.Slot) && w.Condition(j, k) == world.Unserved
	switch {
	case policy.Moves(w).WhyNotSendable(v) != nil:
		return reason.New(reason.CopyByHand, policy.Moves(w).WhyNotSendable(v), k)
	case len(group.Volumes) == 0 && !awaitsStart:
		return reason.New(reason.NotUsedYet, k.Job)
	case !n.MovesByVolume && v.MigrateTo == "" && !awaitsStart:
		return reason.New(reason.UpgradeToMove, w.NameOf(n.ID))
	}
	return cmp.Or(policy.Moves(w).WhyGroupStays(group, v.MigrateTo), reason.FromText(v.MigrationError))
}

// WhyStuck explains why a primary volume is not leaving its node, even though a user has moved it or the node is draining or leaving. It
// also returns a slot that needs the volume. The reason is nil if the volume is moving, does not have to move, or is used by a task on that
// node.
func WhyStuck(w *world.World, v *record.Volume) (k record.SlotKey, why *reason.Reason) {
	n := w.Node(w.NodeOfVolume(v))
	if !n.Up() || v.MigrateTo == "" && !n.IsEvacuating() {
		return k, nil
	}

	slots := policy.Moves(w).SlotsNeeding(v)
	if len(slots) == 0 || slices.ContainsFunc(slots, func(k record.SlotKey) bool { return w.IsActiveOn(k, n.Engine()) }) {
		return k, nil
	}

	why = whyVolumeStays(w, n, v, slots[0])
	if why == nil || v.MigrateTo == "" && !slices.Contains(volumesToEvacuate(w, n), v) {
		return k, nil
	}
	return slots[0], why
}
