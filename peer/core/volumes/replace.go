package volumes

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
)

// A volume that is lost with all its replicas is restored from an external backup. A node claims it in the same way as an awaited
// volume: either with the data that a user has put there, or empty, to be filled later.

// Replaces reports whether the named volume is lost, and a user who creates it on this node gets one in its place. Missing says that
// this node's engine has no volume of that name.
func (m *Manager) Replaces(name string, missing bool, now time.Time) bool {
	w := m.host.World(now)
	primary := w.PrimaryOf(name)
	if primary != nil && primary.Key.Engine == m.engine {
		return missing && !primary.MayBeEmpty && policy.Recovery(w).CanRemake(name)
	}
	// A restore into old data would mix the two, and a volume that is being deleted would take the new data along.
	own := m.OwnRecord(name)
	hasOld := own != nil && (!own.Removed || own.Incarnation != 0)
	return policy.Recovery(w).IsGone(name) && !hasOld
}

// RefuseBesideReplicas returns an error if a user tries to recreate a volume that this node, its primary, has lost while other nodes
// still have replicas. An empty volume must not silently replace their data.
func (m *Manager) RefuseBesideReplicas(name string, now time.Time) error {
	w := m.host.World(now)
	primary := w.PrimaryOf(name)
	if primary == nil || primary.Key.Engine != m.engine {
		return nil
	}

	hadData := !primary.MayBeEmpty && len(primary.Options) == 0 // with options, the data lie outside the engine
	slots := m.slotsMounting(name)
	if !hadData || policy.Recovery(w).CanRemake(name) || len(slots) == 0 {
		return nil
	}
	return api.Errorf(api.VolumeDiffers, "%s", policy.Recovery(w).WhyVolumeLost(slots[0], m.name, name)).WithHint(reason.TryBackupInstead)
}

// Replace returns the records that replace a lost volume with got, a volume on this node's engine. If the lost volume's node returns,
// its data is listed as old data.
func (m *Manager) Replace(name string, got runtime.Volume, has Contents, now time.Time) ([]gossip.Record, error) {
	w := m.host.World(now)
	primary := w.PrimaryOf(name)
	if primary == nil || primary.Key.Engine != m.engine && !policy.Recovery(w).IsGone(name) {
		return nil, api.Errorf(api.VolumeDiffers, "volume %s was just claimed or removed by another node", name)
	}
	if err := m.MayTake(name, has); err != nil {
		return nil, err
	}

	next := m.movedVolume(w, name, primary, api.Node{ID: m.self, Name: m.name}, got.Made)
	own := next[len(next)-1]
	own.Driver = cmp.Or(got.Driver, "local")
	own.Options = got.Options
	own.Shared = got.Shared

	own.Filling = record.Filling{}
	if has == NoData {
		own.Filling = record.Filling{TakenEmpty: true, FillFor: m.index.JobsMounting(name)}
	}
	return record.EncodeVolumes(next, now)
}
