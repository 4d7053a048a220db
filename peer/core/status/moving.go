package status

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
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
