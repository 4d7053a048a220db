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

// inspectPrimary asks the engine about the volumes of a group, and notes in their records which are lost and what is mounted below them.
func (f *volumeFlow) inspectPrimary(g record.VolumeGroup) (*effect.InspectVolumes, error) {
	m, found := f.m, &effect.InspectVolumes{Volumes: g.Volumes}
	if err := f.Do(found); err != nil || m.missingDiskOf(g) != "" {
		return found, err
	}

	m.updatePrimaries(g, f.Now, func(v *record.Volume) {
		v.Lost = slices.Contains(found.Lost, v.Key.Name)
		v.Mounts = found.Mounts[v.Key.Name]
		if !v.Lost {
			v.MarkPresent()
			v.Reinstate() // it may be the primary again, since a user has removed its successor
		}
	})
	return found, nil
}

// whyLost returns why this node, the primary of a volume group, lacks the group's data (a disk is not mounted, or a volume is gone) and
// what a user can do. It returns nil if the data are there.
func (m *Manager) whyLost(g record.VolumeGroup, found *effect.InspectVolumes, now time.Time) *reason.Reason {
	w, k := m.host.World(now), m.index.LeadingSlot(g)
	self := w.NameOf(w.Self)
	if point := m.missingDiskOf(g); point != "" {
		return reason.New(reason.PrimaryNoDisk, point, self)
	}
	if len(found.Lost) == 0 {
		return nil
	}
	return policy.Recovery(w).WhyVolumeLost(k, self, found.Lost[0])
}

// unsendable lists the volumes of a group that this node has lost, or that may be on a disk which is not mounted.
func (m *Manager) unsendable(g record.VolumeGroup, found *effect.InspectVolumes) []string {
	return slices.DeleteFunc(slices.Clone(g.Volumes), func(name string) bool {
		primary := record.PrimaryOf(m.index.Volumes[name])
		if slices.Contains(found.Lost, name) {
			return false
		}

		mayBeUnmounted := primary != nil && len(primary.Options) > 0 && m.missingDiskOf(g) != ""
		return !mayBeUnmounted
	})
}

// whyNoSource returns why this node must not send a volume group to another node: it has lost data, or a replica has newer ones. It
// returns nil if it may.
func (m *Manager) whyNoSource(g record.VolumeGroup, found *effect.InspectVolumes, now time.Time) *reason.Reason {
	why := m.whyLost(g, found, now)
	if newer := m.newerReplicas(g, now); why == nil && len(newer) > 0 {
		return whyBehind(m.host.World(now), m.index.LeadingSlot(g), newer[0])
	}
	return why
}

// whyBehind explains that the replica on the given node has newer data of slot k than this node, the primary, and what a user can do.
func whyBehind(w *world.World, k record.SlotKey, newer api.NodeID) *reason.Reason {
	if n := w.Node(newer); n.Up() && !n.SetsAside {
		return reason.New(reason.NewerOnOld, w.NameOf(newer))
	}
	return reason.New(reason.PrimaryBehind, w.NameOf(newer), w.NameOf(w.Self), k)
}

// newerReplicas lists the nodes whose replicas of a volume group have data that this node never sent, sorted.
func (m *Manager) newerReplicas(g record.VolumeGroup, now time.Time) (out []api.NodeID) {
	t := m.replications[g.Volumes[0]]
	if t == nil {
		return nil
	}

	w := m.host.World(now)
	for engine, newer := range t.newer {
		if n := w.NodeOfEngine(engine); newer && n != nil && m.index.HasReplica(g.Volumes[0], engine) {
			out = append(out, n.ID)
		}
	}
	slices.Sort(out)
	return out
}

// missingDiskOf returns the mount point below which a volume group had data, if nothing is mounted there now, or "".
func (m *Manager) missingDiskOf(g record.VolumeGroup) string {
	for _, k := range g.Slots {
		if point := m.host.MissingDisk(k); point != "" {
			return point
		}
	}
	return ""
}

// WarnedOfDamage reports whether the pending migration of slot k to a node has failed with the message that no replica is intact, so that
// the user has been told of the damage.
func WarnedOfDamage(w *world.World, k record.SlotKey, to api.NodeID) bool {
	return slices.ContainsFunc(w.GroupOf(k).Slots, func(k record.SlotKey) bool {
		a, j := w.Slots(k), w.Index.Jobs[k.Job]
		return a != nil && j != nil && policy.Moves(w).MigratesTo(j, k) == to && a.MigrationKind == reason.KindNoWholeCopy
	})
}

// A fallbackReplica is the replica with which the tasks of a volume group go on when the primary has lost its data.
type fallbackReplica struct {
	on      api.NodeID
	volumes []string // the volumes of the group that it has from one snapshot
	damaged bool
}

// fallBack completes a user's migration from a replica when this node cannot send the volumes in lost. Volumes that the replica lacks
// are sent as usual. If among is not empty, only replicas on those nodes are considered.
//
// A migration for a drain fails with why instead, since only a user may accept older data.
func (f *volumeFlow) fallBack(a action.Migrate, t *migration, why *reason.Reason, among []api.NodeID, lost []string) error {
	m := f.m
	replicas := m.host.World(f.Now).ReplicasOf(m.index.LeadingSlot(a.VolumeGroup))
	if a.To == "" || replicas == nil {
		return why.Err()
	}

	if len(among) > 0 {
		replicas.Nodes = among
	}
	from, err := f.findFallback(a, replicas, lost)
	if err != nil {
		return err
	}

	missing := slices.DeleteFunc(slices.Clone(a.Volumes), func(name string) bool { return slices.Contains(from.volumes, name) })
	rest := m.migrateEffect(a.VolumeGroup, missing, from.on, f.Now)
	rest.HasReplicas = false
	rest.Chosen = true
	send := func() error {
		if len(rest.Volumes) == 0 {
			return nil
		}
		return f.Do(rest)
	}
	if err := send(); err != nil {
		return fmt.Errorf("%s: %w", m.host.World(f.Now).NameOf(from.on), err)
	}

	return f.handOver(a, t, from.on, func() error {
		promote := &effect.PromoteReplicas{Volumes: from.volumes, On: from.on, Damaged: from.damaged}
		rest.Last = true
		if err := send(); err != nil {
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
			then := a.To
			if from.on == a.To {
				then = ""
			}
			return m.movedToReplica(w, primary, own, on, promote.SnapshotTime, then)
		})
	})
}

// findFallback returns the best of the replicas that have all lost volumes. It returns a damaged one only if the user has accepted that.
func (f *volumeFlow) findFallback(a action.Migrate, replicas *world.Replicas, lost []string) (fallbackReplica, error) {
	m, k := f.m, f.m.index.LeadingSlot(a.VolumeGroup)
	find := &effect.AskReplicas{Volumes: a.Volumes, At: replicas.Nodes}
	if err := f.Do(find); err != nil {
		return fallbackReplica{}, err
	}

	id, err := PickReplica(m.host.World(f.Now), k, replicas, find.Found, a.To)
	volumes := a.Volumes
	if err != nil && len(a.Volumes) > 1 {
		parts, found, fault := f.findParts(a.Volumes, replicas.Nodes, lost)
		if fault != nil {
			return fallbackReplica{}, fault
		}
		id, fault = PickReplica(m.host.World(f.Now), k, replicas, found, a.To)
		if fault == nil {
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
		return fallbackReplica{}, reason.New(reason.NoneWhole, names, reason.New(reason.ReplicaDamaged, w.NameOf(id), names, k)).Err()
	}
	return fallbackReplica{id, volumes, damaged}, nil
}

// findParts asks nodes about the replica of each volume separately. For each node it returns the volumes that have the node's newest
// snapshot time, and their combined state. That state has no snapshot time, and so is unusable, unless all lost volumes are among them.
func (f *volumeFlow) findParts(
	volumes []string, nodes []api.NodeID, lost []string,
) (map[api.NodeID][]string, map[api.NodeID]effect.ReplicaState, error) {
	parts, found := map[api.NodeID][]string{}, map[api.NodeID]effect.ReplicaState{}
	for _, name := range volumes {
		find := &effect.AskReplicas{Volumes: []string{name}, At: nodes}
		if err := f.Do(find); err != nil {
			return nil, nil, err
		}

		for id, has := range find.Found {
			best, known := found[id]
			switch {
			case !known || has.SnapshotTime.After(best.SnapshotTime):
				parts[id], found[id] = []string{name}, has
			case has.SnapshotTime.Equal(best.SnapshotTime):
				best.Damaged = best.Damaged || has.Damaged
				parts[id], found[id] = append(parts[id], name), best
			}
		}
	}

	for id, has := range found {
		if slices.ContainsFunc(lost, func(name string) bool { return !slices.Contains(parts[id], name) }) {
			has.SnapshotTime = time.Time{}
			found[id] = has
		}
	}
	return parts, found, nil
}
