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

// showMigration adds to t how a user's move stands for those volumes of slot k of j on whose nodes it has no attempt.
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

// HomeAfterMove returns the node that t shows once its volumes have migrated to the node to. A task that does not
// start shows the first node of that engine.
func HomeAfterMove(w *world.World, t api.Task, to api.NodeID) api.NodeID {
	if t.Desired != "stopped" && t.State != api.Complete {
		return to
	}
	return w.NodesWith(&record.Volume{Node: to, Key: record.VolumeKey{Engine: w.Node(to).Engine()}})[0]
}

// volumesToEvacuate returns the volumes for which the drain or the leave of n waits. A drain waits for none after its deadline.
func volumesToEvacuate(w *world.World, n *world.Node) []*record.Volume {
	if !n.Alive || !n.Moving() || w.IsDrainOver(n) {
		return nil
	}
	return policy.Moves(w).NeededOn(n.ID)
}

// whyNotEmpty returns [api.Node.Stays] for n. Tasks say themselves why they stay.
func whyNotEmpty(w *world.World, n *world.Node) (all []string) {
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

// whyVolumeStays says why the primary v, which slot k needs, does not leave n. It returns nil if v is on its way.
func whyVolumeStays(w *world.World, n *world.Node, v *record.Volume, k record.SlotKey) *reason.Reason {
	g, j := policy.Moves(w).GroupAt(v), w.Index.Jobs[k.Job]
	starts := w.Wants(j, k.Slot) && w.Condition(j, k) == world.Unserved
	switch {
	case policy.Moves(w).WhyNotSendable(v) != nil:
		return reason.New(reason.CopyByHand, policy.Moves(w).WhyNotSendable(v), k)
	case len(g.Volumes) == 0 && !starts:
		return reason.New(reason.NotUsedYet, k.Job)
	case !n.MovesByVolume && v.MigrateTo == "" && !starts:
		return reason.New(reason.UpgradeToMove, w.NameOf(n.ID))
	}
	return cmp.Or(policy.Moves(w).WhyGroupStays(g, v.MigrateTo), reason.FromText(v.MigrationError))
}

// WhyStuck says why the primary v does not leave its node, although a user has moved it or the node drains or leaves. It also
// returns a slot that needs v. The reason is nil if v is on its way, need not leave, or has a task there.
func WhyStuck(w *world.World, v *record.Volume) (k record.SlotKey, why *reason.Reason) {
	n := w.Node(w.NodeOfVolume(v))
	if !n.Up() || v.MigrateTo == "" && !n.Moving() {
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
