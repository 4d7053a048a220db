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

// A volume that is lost with all its copies is restored from an external backup. A node claims it in the same way as an awaited
// volume: either with the data that a user has put there, or empty, to be filled later.

// Replaces reports whether creating the named volume on this node would replace a lost volume. The caller sets missing if the local engine
// has no volume with that name.
func (m *Manager) Replaces(name string, missing bool, now time.Time) bool {
	w := m.host.World(now)
	primary := w.PrimaryOf(name)
	if primary != nil && primary.Key.Engine == m.engine {
		return missing && !primary.MayBeEmpty && policy.Recovery(w).CanRecreate(name)
	}
	// A restore into old data would mix the two, and a volume that is being deleted would take the new data along.
	own := m.OwnRecord(name)
	hasOld := own != nil && (!own.Removed || own.Incarnation != 0)
	return policy.Recovery(w).IsGone(name) && !hasOld
}

// RefuseBesideReplicas returns an error if a user tries to recreate a volume that this node, its primary, has lost while other nodes
// still have copies. An empty volume must not silently replace their data.
func (m *Manager) RefuseBesideReplicas(name string, now time.Time) error {
	w := m.host.World(now)
	primary := w.PrimaryOf(name)
	if primary == nil || primary.Key.Engine != m.engine {
		return nil
	}

	hadData := !primary.MayBeEmpty && len(primary.Options) == 0 // with options, the data is stored outside the engine
	slots := m.slotsMounting(name)
	if !hadData || policy.Recovery(w).CanRecreate(name) || len(slots) == 0 {
		return nil
	}
	return api.Errorf(api.VolumeDiffers, "%s", policy.Recovery(w).WhyVolumeLost(slots[0], m.name, name)).WithHint(reason.TryBackupInstead)
}

// Replace returns the records that replace a lost volume with a volume on this node's engine. If the lost volume's node returns, its data
// is listed as old data.
func (m *Manager) Replace(name string, replacement runtime.Volume, contents Contents, now time.Time) ([]gossip.Record, error) {
	w := m.host.World(now)
	primary := w.PrimaryOf(name)
	if primary == nil || primary.Key.Engine != m.engine && !policy.Recovery(w).IsGone(name) {
		return nil, api.Errorf(api.VolumeDiffers, "volume %s was just claimed or removed by another node", name)
	}
	if err := m.MayAdoptAsReplacement(name, contents); err != nil {
		return nil, err
	}

	next := m.movedVolume(w, name, primary, api.Node{ID: m.self, Name: m.name}, replacement.Made)
	own := next[len(next)-1]
	own.Driver = cmp.Or(replacement.Driver, "local")
	own.Options = replacement.Options
	own.Shared = replacement.Shared

	// If the replacement is empty, its jobs wait until it is filled from a backup.
	own.Filling = record.Filling{}
	if contents == NoData {
		own.Filling = record.Filling{TakenEmpty: true, FillFor: m.index.JobsMounting(name)}
	}
	return record.EncodeVolumes(next, now)
}
