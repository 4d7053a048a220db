package alerts

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// stuckDataAlerts returns alerts for volumes that cannot be promoted or demoted, and for primaries that should move to another node but
// cannot.
func stuckDataAlerts(in Input) (out []api.Alert) {
	w := in.World
	for name, records := range w.Index.Volumes {
		for _, v := range records {
			if why := whyBlocked(in, v); why != nil {
				var d demand
				if jobs := w.Index.JobsMounting(name); len(jobs) > 0 {
					d.job = w.Job(jobs[0])
				}
				a := newVolumeAlert(api.AlertCopyBlocked, name, d, time.Time{}, why)
				a.ID = ID(a.Kind, name, w.NodesWith(v)[0].Short())
				a.Node = w.NameOf(w.NodeOfVolume(v))
				out = append(out, a)
			}
		}

		primary := w.PrimaryOf(name)
		if primary == nil {
			continue
		}
		if k, why := status.WhyStuck(w, primary); why != nil {
			node := w.NameOf(w.NodeOfVolume(primary))
			message := reason.New(reason.MoveStuck, name, k.Job, node, why)
			a := newVolumeAlert(api.AlertMoveStuck, name, demand{job: w.Job(k.Job)}, time.Time{}, message)
			a.Node = node
			out = append(out, a)
		}
	}
	return out
}

// whyBlocked explains why a volume cannot change its role: demoting a former primary fails, or a running container prevents a copy from
// being promoted. It returns nil if the volume is not blocked.
func whyBlocked(in Input, v *record.Volume) *reason.Reason {
	w := in.World
	if v.Role() == record.RoleDemoting && v.Fault != "" && w.IsReachable(v) {
		return reason.New(reason.DemotionFails, v.Key.Name, w.NameOf(w.NodeOfVolume(v)))
	}
	if !v.IsReplica() {
		return nil
	}
	if f, _, ok := reported[BlockedReplica](in, v); ok {
		return reason.New(reason.CopyInUse, f.Container, w.NameOf(w.NodeOfVolume(v)), v.Key.Name)
	}
	return nil
}
