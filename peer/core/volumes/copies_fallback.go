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
	"github.com/exitae337/orchestergo/peer/core/world"
)

// WarnedOfDamage reports whether the pending move of slot k to a node has failed, and says that the copy there is damaged.
func WarnedOfDamage(w *world.World, k record.SlotKey, to api.NodeID) bool {
	return slices.ContainsFunc(w.GroupOf(k).Slots, func(k record.SlotKey) bool {
		a, j := w.Slots(k), w.Index.Jobs[k.Job]
		return a != nil && j != nil && w.MovesTo(j, k) == to && strings.HasPrefix(a.MigrationError, reason.NoWholeCopy)
	})
}

// source is the copy with which the tasks of a load go on.
type source struct {
	on      api.NodeID
	volumes []string // those of the load of which it shows one moment
	damaged bool
}

// fallBack has the tasks of a load go on with a copy, since this node is no source for that reason. Unless among is empty, only the
// copies of these nodes count. Lost are the volumes that this node cannot send. A drain waits for a person.
func (f *volumeFlow) fallBack(a action.Migrate, t *carriage, why *reason.Reason, among []api.NodeID, lost []string) error {
	m := f.m
	copies := m.host.World(f.Now).ReplicasOf(m.index.LeadingSlot(a.VolumeGroup))
	if a.To == "" || copies == nil {
		return why.Err()
	}
	if len(among) > 0 {
		copies.Nodes = among
	}
	from, err := f.findSource(a, copies, lost)
	if err != nil {
		return err
	}
	rest := m.copyVolumes(a.VolumeGroup, slices.DeleteFunc(slices.Clone(a.Volumes), func(name string) bool { return slices.Contains(from.volumes, name) }), from.on, f.Now)
	rest.HasReplicas = false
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
		take := &effect.PromoteReplicas{Volumes: from.volumes, On: from.on, Damaged: from.damaged}
		rest.Last = true
		if err := send(); err != nil {
			return err
		}
		if err := f.Do(take); err != nil {
			return err
		}
		return f.give(a, from.on, func(w *world.World, used *record.Volume, on api.Node) []*record.Volume {
			if !slices.Contains(from.volumes, used.Key.Name) {
				return m.carriedVolume(w, used, on, rest)
			}
			own, then := cmp.Or(m.index.Volume(record.VolumeKey{Name: used.Key.Name, Engine: w.Node(from.on).Engine()}), used), a.To
			if from.on == a.To {
				then = ""
			}
			return m.movedToCopy(w, used, own, on, take.SnapshotTime, then)
		})
	})
}

// findSource returns the best of the copies that have the lost volumes. It is a damaged one only if the person has been told so.
func (f *volumeFlow) findSource(a action.Migrate, copies *world.Replicas, lost []string) (source, error) {
	m, k := f.m, f.m.index.LeadingSlot(a.VolumeGroup)
	find := &effect.AskReplicas{Volumes: a.Volumes, At: copies.Nodes}
	if err := f.Do(find); err != nil {
		return source{}, err
	}
	id, err := PickReplica(m.host.World(f.Now), k, copies, find.Found, a.To)
	volumes := a.Volumes
	if err != nil && len(a.Volumes) > 1 {
		parts, found, fault := f.findParts(a.Volumes, copies.Nodes, lost)
		if fault != nil {
			return source{}, fault
		}
		if id, fault = PickReplica(m.host.World(f.Now), k, copies, found, a.To); fault == nil {
			volumes, find.Found, err = parts[id], found, nil
		}
	}
	if err != nil {
		return source{}, err
	}
	w, damaged := m.host.World(f.Now), find.Found[id].Damaged
	if damaged && !slices.ContainsFunc(a.Volumes, func(name string) bool { home := w.PrimaryOf(name); return home != nil && home.AcceptDamaged }) {
		names := strings.Join(volumes, ", ")
		return source{}, reason.New(reason.NoneWhole, names, reason.New(reason.ReplicaDamaged, w.NameOf(id), names, k)).Err()
	}
	return source{id, volumes, damaged}, nil
}

// findParts asks nodes about each volume alone. For each node, it returns the volumes whose copies show its newest moment, and how
// good these are. They count as not whole unless the lost ones are among them.
func (f *volumeFlow) findParts(volumes []string, nodes []api.NodeID, lost []string) (map[api.NodeID][]string, map[api.NodeID]effect.ReplicaState, error) {
	parts, found := map[api.NodeID][]string{}, map[api.NodeID]effect.ReplicaState{}
	for _, name := range volumes {
		find := &effect.AskReplicas{Volumes: []string{name}, At: nodes}
		if err := f.Do(find); err != nil {
			return nil, nil, err
		}
		for id, has := range find.Found {
			switch best, known := found[id]; {
			case !known || has.Moment.After(best.Moment):
				parts[id], found[id] = []string{name}, has
			case has.Moment.Equal(best.Moment):
				best.Damaged = best.Damaged || has.Damaged
				parts[id], found[id] = append(parts[id], name), best
			}
		}
	}
	for id, has := range found {
		if slices.ContainsFunc(lost, func(name string) bool { return !slices.Contains(parts[id], name) }) {
			has.Moment = time.Time{}
			found[id] = has
		}
	}
	return parts, found, nil
}
