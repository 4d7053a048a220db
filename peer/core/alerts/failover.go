package alerts

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// failoverListed is how long a failover stays listed even if the former primary is removed immediately. This leaves time to send
// notifications.
const failoverListed = 10 * time.Minute

// failovers returns an event for each volume that failed over automatically, including dismissed events. An event ends when the former
// primary returns and can set its unreplicated writes aside, or when a user removes that node or its volume.
func failovers(w *world.World) (out []Event) {
	for name, records := range w.Index.Volumes {
		primary := record.PrimaryOf(records)

		// A failover that no quorum voted for was not automatic.
		if primary == nil || primary.Failover == nil || primary.Failover.Agreed == 0 {
			continue
		}

		f := primary.Failover
		old := w.Index.Volume(record.VolumeKey{Name: name, Engine: f.Engine})
		hasReturned := w.Node(f.Node).Up() || old.Exists() && !old.AwaitsDemotion
		mayReturn := old.Exists() && w.Node(f.Node).IsMember()
		recent := w.Now.Sub(f.At) < failoverListed
		if hasReturned || !mayReturn && !recent {
			continue
		}

		from, to := formerName(w, f.Node, old), w.NameOf(w.NodeOfVolume(primary))
		message := reason.New(reason.VolumeFailedOver, name, from, to, timestamp(f.SnapshotTime))
		a := newVolumeAlert(api.AlertFailedOver, name, demand{}, f.At, message)
		a.Node = to
		out = append(out, Event{a, record.DismissalKey{Kind: a.Kind, Name: name}, f.At.UnixMilli()})
	}
	return out
}

// formerName returns the name of a former primary's node. The cluster forgets the names of removed members, so for such a node the name
// comes from the old volume record, which may be nil.
func formerName(w *world.World, id api.NodeID, old *record.Volume) string {
	if old != nil && !w.Node(id).IsMember() && old.NodeName != "" {
		return old.NodeName
	}
	return w.NameOf(id)
}
