package volumes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// inspectPrimary checks a group's volumes on the engine. It records which volumes are missing, and which file systems are mounted inside
// them. It records nothing while the group's disk is unmounted.
func (f *volumeFlow) inspectPrimary(group record.VolumeGroup) (*effect.InspectVolumes, error) {
	m, found := f.m, &effect.InspectVolumes{Volumes: group.Volumes}
	if err := f.Do(found); err != nil || m.missingDiskOf(group) != "" {
		return found, err
	}

	m.updatePrimaries(group, f.Now, func(v *record.Volume) {
		v.Lost = slices.Contains(found.Lost, v.Key.Name)
		v.Mounts = found.Mounts[v.Key.Name]
		if !v.Lost {
			v.MarkPresent()
			v.Reinstate() // it may be the primary again, since a user has removed its successor
		}
	})
	return found, nil
}

// whyLost returns a reason, with advice for users, if this node is missing the data of a group that it is the primary of. Either a disk is
// not mounted, or a volume has disappeared. It returns nil if the data is present.
func (m *Manager) whyLost(group record.VolumeGroup, found *effect.InspectVolumes, now time.Time) *reason.Reason {
	w, k := m.host.World(now), m.index.LeadingSlot(group)
	self := w.NameOf(w.Self)
	if point := m.missingDiskOf(group); point != "" {
		return reason.New(reason.PrimaryNoDisk, point, self)
	}
	if len(found.Lost) == 0 {
		return nil
	}
	return policy.Recovery(w).WhyVolumeLost(k, self, found.Lost[0])
}

// unsendable lists the volumes of a group that this node has lost, or that may be on a disk which is not mounted.
func (m *Manager) unsendable(group record.VolumeGroup, found *effect.InspectVolumes) []string {
	return slices.DeleteFunc(slices.Clone(group.Volumes), func(name string) bool {
		primary := record.PrimaryOf(m.index.Volumes[name])
		if slices.Contains(found.Lost, name) {
			return false
		}

		mayBeUnmounted := primary != nil && len(primary.Options) > 0 && m.missingDiskOf(group) != ""
		return !mayBeUnmounted
	})
}

// whyNoSource returns a reason if this node must not send a volume group to another node, because it has lost data or because a copy has
// newer data. Otherwise it returns nil.
func (m *Manager) whyNoSource(group record.VolumeGroup, found *effect.InspectVolumes, now time.Time) *reason.Reason {
	why := m.whyLost(group, found, now)
	if newer := m.newerReplicas(group, now); why == nil && len(newer) > 0 {
		return whyBehind(m.host.World(now), m.index.LeadingSlot(group), newer[0])
	}
	return why
}

// whyBehind explains that the copy on the given node has newer data for the slot than this primary, and what a user can do about it.
func whyBehind(w *world.World, k record.SlotKey, newer api.NodeID) *reason.Reason {
	if n := w.Node(newer); n.Up() && !n.SetsAside {
		return reason.New(reason.ReplicaAheadOfPrimary, w.NameOf(newer))
	}
	return reason.New(reason.PrimaryBehind, w.NameOf(newer), w.NameOf(w.Self), k)
}

// newerReplicas lists the nodes whose copies of a volume group have data that this node never sent, sorted.
func (m *Manager) newerReplicas(group record.VolumeGroup, now time.Time) (out []api.NodeID) {
	state := m.replications[group.Volumes[0]]
	if state == nil {
		return nil
	}

	w := m.host.World(now)
	for engine, newer := range state.newer {
		if n := w.NodeOfEngine(engine); newer && n != nil && m.index.HasReplica(group.Volumes[0], engine) {
			out = append(out, n.ID)
		}
	}
	slices.Sort(out)
	return out
}

// missingDiskOf returns the mount point of a disk that held the group's data and is no longer mounted, or "".
func (m *Manager) missingDiskOf(group record.VolumeGroup) string {
	for _, k := range group.Slots {
		if point := m.host.MissingDisk(k); point != "" {
			return point
		}
	}
	return ""
}

// WarnedOfDamage reports whether the user has already been told that no copy is intact. That is the case if the slot's pending migration to
// the target has failed with that message.
func WarnedOfDamage(w *world.World, k record.SlotKey, target api.NodeID) bool {
	return slices.ContainsFunc(w.GroupOf(k).Slots, func(k record.SlotKey) bool {
		a, j := w.Slots(k), w.Index.Jobs[k.Job]
		return a != nil && j != nil && policy.Moves(w).MigratesTo(j, k) == target && a.MigrationKind == reason.KindNoWholeCopy
	})
}

// A fallbackReplica is the copy that a volume group's tasks continue with after the primary has lost its data.
type fallbackReplica struct {
	on      api.NodeID
	volumes []string // the volumes of the group that it has from one snapshot
	damaged bool
}

// fallBack completes a user's move by promoting a copy, because this primary's data is lost or outdated. Volumes that the copy lacks are
// sent as usual. If candidates is not empty, only the copies on those nodes are considered.
//
// A migration for a drain fails with the given cause instead, because only a user may accept older data.
func (f *volumeFlow) fallBack(a action.Migrate, state *migration, cause *reason.Reason, candidates []api.NodeID, lost []string) error {
	m := f.m
	replicas := m.host.World(f.Now).ReplicasOf(m.index.LeadingSlot(a.VolumeGroup))
	if a.To == "" || replicas == nil {
		return cause.Err()
	}

	if len(candidates) > 0 {
		replicas.Nodes = candidates
	}
	from, err := f.findFallback(a, replicas, lost)
	if err != nil {
		return err
	}

	missing := slices.DeleteFunc(slices.Clone(a.Volumes), func(name string) bool { return slices.Contains(from.volumes, name) })
	rest := m.migrateEffect(a.VolumeGroup, missing, from.on, f.Now)
	rest.HasReplicas = false
	rest.Chosen = true
	sendRest := func() error {
		if len(rest.Volumes) == 0 {
			return nil
		}
		return f.Do(rest)
	}
	if err := sendRest(); err != nil {
		return fmt.Errorf("%s: %w", m.host.World(f.Now).NameOf(from.on), err)
	}

	return f.handOver(a, state, from.on, func() error {
		promote := &effect.PromoteReplicas{Volumes: from.volumes, On: from.on, Damaged: from.damaged}
		rest.Last = true
		if err := sendRest(); err != nil {
			return err
		}
		if err := f.Do(promote); err != nil {
			return err
		}

		return f.recordHandover(a, from.on, &anonymousTransfer{}, func(w *world.World, primary *record.Volume, on api.Node) []*record.Volume {
			if !slices.Contains(from.volumes, primary.Key.Name) {
				return m.migratedVolume(w, primary, on, rest)
			}
			own := cmp.Or(m.index.Volume(record.VolumeKey{Name: primary.Key.Name, Engine: w.Node(from.on).Engine()}), primary)

			// If the copy is not on the node that the user chose, the volume migrates there afterwards.
			nextTarget := a.To
			if from.on == a.To {
				nextTarget = ""
			}
			return m.movedToReplica(w, primary, own, on, promote.SnapshotTime, nextTarget)
		})
	})
}

// findFallback returns the best copy that contains all of the lost volumes. It returns a damaged copy only if the user has accepted that.
func (f *volumeFlow) findFallback(a action.Migrate, replicas *world.Replicas, lost []string) (fallbackReplica, error) {
	m, k := f.m, f.m.index.LeadingSlot(a.VolumeGroup)
	find := &effect.AskReplicas{Volumes: a.Volumes, At: replicas.Nodes}
	if err := f.Do(find); err != nil {
		return fallbackReplica{}, err
	}

	id, err := PickReplica(m.host.World(f.Now), k, replicas, find.Found, a.To)
	volumes := a.Volumes

	// If no node has a usable copy of the whole group, settle for one that covers the lost volumes.
	if err != nil && len(a.Volumes) > 1 {
		parts, found, partsErr := f.findPartialReplicas(a.Volumes, replicas.Nodes, lost)
		if partsErr != nil {
			return fallbackReplica{}, partsErr
		}
		id, partsErr = PickReplica(m.host.World(f.Now), k, replicas, found, a.To)
		if partsErr == nil {
			volumes = parts[id]
			find.Found = found
			err = nil
		}
	}
	if err != nil {
		return fallbackReplica{}, err
	}

	w, damaged := m.host.World(f.Now), find.Found[id].Damaged
	acceptsDamage := func(name string) bool {
		primary := w.PrimaryOf(name)
		return primary != nil && primary.AcceptDamaged
	}
	if damaged && !slices.ContainsFunc(a.Volumes, acceptsDamage) {
		names := strings.Join(volumes, ", ")
		return fallbackReplica{}, reason.New(reason.NoIntactReplica, names, reason.New(reason.ReplicaDamaged, w.NameOf(id), names, k)).Err()
	}
	return fallbackReplica{id, volumes, damaged}, nil
}

// findPartialReplicas looks for partial copies of a group by querying each volume separately. For each node, it returns the volumes in that
// node's newest snapshot, and their combined state. If that snapshot lacks any of the lost volumes, its time is zeroed to mark it as
// unusable.
func (f *volumeFlow) findPartialReplicas(
	volumes []string, nodes []api.NodeID, lost []string,
) (map[api.NodeID][]string, map[api.NodeID]effect.ReplicaState, error) {
	parts, found := map[api.NodeID][]string{}, map[api.NodeID]effect.ReplicaState{}
	for _, name := range volumes {
		find := &effect.AskReplicas{Volumes: []string{name}, At: nodes}
		if err := f.Do(find); err != nil {
			return nil, nil, err
		}

		for id, state := range find.Found {
			best, known := found[id]
			switch {
			case !known || state.SnapshotTime.After(best.SnapshotTime):
				parts[id], found[id] = []string{name}, state
			case state.SnapshotTime.Equal(best.SnapshotTime):
				best.Damaged = best.Damaged || state.Damaged
				parts[id], found[id] = append(parts[id], name), best
			}
		}
	}

	for id, state := range found {
		if slices.ContainsFunc(lost, func(name string) bool { return !slices.Contains(parts[id], name) }) {
			state.SnapshotTime = time.Time{}
			found[id] = state
		}
	}
	return parts, found, nil
}
