package alerts

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// stuckDataAlerts returns alerts for volumes that cannot switch between primary and copy, or cannot move to another node.
func stuckDataAlerts(in Input) (out []api.Alert) {
	w := in.World
	for name, records := range w.Index.Volumes {
		for _, volume := range records {
			if why := whyRoleChangeBlocked(in, volume); why != nil {
				out = append(out, blockedCopyAlert(w, volume, why))
			}
		}
		out = append(out, stuckMoveAlerts(w, name)...)
	}
	return out
}

// blockedCopyAlert builds the alert for a volume that cannot be promoted or demoted.
func blockedCopyAlert(w *world.World, volume *record.Volume, why *reason.Reason) api.Alert {
	name := volume.Key.Name
	var job *record.Job
	if jobs := w.Index.JobsMounting(name); len(jobs) > 0 {
		job = w.Job(jobs[0])
	}

	alert := newVolumeAlert(api.AlertCopyBlocked, name, copyRequirement{job: job}, time.Time{}, why)
	alert.ID = copyAlertID(w, alert.Kind, volume)
	alert.Node = w.NameOf(w.NodeOfVolume(volume))
	return alert
}

// stuckMoveAlerts returns an alert if the named volume's primary should move to another node but cannot.
func stuckMoveAlerts(w *world.World, name string) []api.Alert {
	primary := w.PrimaryOf(name)
	if primary == nil {
		return nil
	}
	slot, why := status.WhyVolumeMoveStuck(w, primary)
	if why == nil {
		return nil
	}

	node := w.NameOf(w.NodeOfVolume(primary))
	message := reason.New(reason.MoveStuck, name, slot.Job, node, why)
	alert := newVolumeAlert(api.AlertMoveStuck, name, copyRequirement{job: w.Job(slot.Job)}, time.Time{}, message)
	alert.Node = node
	return []api.Alert{alert}
}

// whyRoleChangeBlocked explains why a former primary volume cannot become a copy, or why a copy cannot become the primary.
// It returns nil if nothing is in the way.
func whyRoleChangeBlocked(in Input, volume *record.Volume) *reason.Reason {
	w := in.World
	if volume.Role() == record.RoleDemoting && volume.Fault != "" && w.IsReachable(volume) {
		return reason.New(reason.DemotionFails, volume.Key.Name, w.NameOf(w.NodeOfVolume(volume)))
	}
	if !volume.IsReplica() {
		return nil
	}
	if blocked, _, ok := findVolumeFact[BlockedReplica](in, volume); ok {
		return reason.New(reason.CopyInUse, blocked.Container, w.NameOf(w.NodeOfVolume(volume)), volume.Key.Name)
	}
	return nil
}
