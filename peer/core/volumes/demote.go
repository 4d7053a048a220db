package volumes

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// dueDemotions returns a Demote action for each volume group whose former primaries on this node are ready to become copies. A group is
// ready once no container writes to it.
func (m *Manager) dueDemotions(w *world.World) (out []action.Action) {
	var due []string
	for k, v := range m.index.VolumeRecords {
		if k.Engine == m.engine && m.awaitsDemotion(k.Name) && w.NodeOfVolume(v) == m.self && !w.Now.Before(m.demoteAt[k.Name]) {
			due = append(due, k.Name)
		}
	}

	slices.Sort(due)
	for _, name := range due {
		g := policy.Replicas(w).CopyGroupOf(name)
		names := slices.DeleteFunc(slices.Clone(g.Volumes), func(name string) bool { return !slices.Contains(due, name) })

		// Demote each group once, and only when nothing writes to it and its disk is mounted.
		if names[0] == name && !slices.ContainsFunc(names, m.usesVolume) && m.missingDiskOf(g) == "" {
			out = append(out, action.Demote{Volumes: names})
		}
	}
	return out
}

// awaitsDemotion reports whether the local volume is a former primary that still has to be converted into a copy, now that another node is
// the primary.
func (m *Manager) awaitsDemotion(name string) bool {
	v := m.index.Volume(record.VolumeKey{Name: name, Engine: m.engine})
	primary := record.PrimaryOf(m.index.Volumes[name])
	if !v.Exists() || !v.AwaitsDemotion {
		return false
	}
	return primary != nil && primary.Key != v.Key && !primary.WasLeft()
}

// usesVolume reports whether a container of this node may still write to a volume.
func (m *Manager) usesVolume(name string) bool {
	return slices.ContainsFunc(m.host.Listing().Containers, func(container action.Container) bool {
		j := m.index.Jobs[container.Labels.Job]

		// If the job is unknown, assume that its container writes to the volume.
		return container.State != runtime.Exited && (j == nil || slices.Contains(j.Spec.BindingVolumes(container.Labels.Slot), name))
	})
}

// demotionFlow returns a flow that makes one attempt to convert former primaries on this node into copies.
func (m *Manager) demotionFlow(a action.Demote) *flow.Flow {
	return m.flow(func(f *volumeFlow) {
		deferNextTry := func(pause time.Duration) {
			for _, name := range a.Volumes {
				m.demoteAt[name] = f.Now.Add(pause)
			}
		}
		deferNextTry(inProgressPause)
		if err := f.demote(a); err != nil {
			m.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).
				Warn("failed to turn the former primary into a copy, retrying")
		}
		deferNextTry(discardPause)
	})
}

// demote converts former primaries on this node into copies, in place, and updates their records. If the volumes should have no copies, it
// leaves their data alone and only clears the pending demotion.
func (f *volumeFlow) demote(a action.Demote) error {
	m, w := f.m, f.m.host.World(f.Now)
	if slices.ContainsFunc(a.Volumes, func(name string) bool { return !m.awaitsDemotion(name) }) {
		return errors.New("the volume was moved by another operation")
	}

	own := m.index.Volume(record.VolumeKey{Name: a.Volumes[0], Engine: m.engine})
	demotion := &effect.DemoteVolumes{Volumes: a.Volumes, Left: own.LeftAt, Sent: own.SnapshotTime}
	if settingsOf(w, policy.Replicas(w).CopyGroupOf(a.Volumes[0])).count > 0 {
		if err := f.Do(demotion); err != nil {
			return err
		}
	}

	var next []*record.Volume
	for _, name := range slices.DeleteFunc(slices.Clone(a.Volumes), func(name string) bool { return !m.awaitsDemotion(name) }) {
		v, _ := m.replicaRecord(name, w.Node(m.self), f.Now)
		if !slices.Contains(demotion.Demoted, name) { // the volume was not converted, so it keeps its role
			unchanged := *m.index.Volume(v.Key)
			unchanged.Stamp = v.Stamp
			v = &unchanged
		}
		v.EndDemotion(!demotion.Sent.IsZero())
		next = append(next, v)
	}

	_, _ = f.StoreVolumes(next...) // even if too few nodes store the records, the local table has them
	return nil
}

// AsideName returns an unused name, such as "pgdata.n1-20261222-120410", for a new volume that preserves data from the given volume. It is
// used for diverged data that replication would overwrite, for example.
func (m *Manager) AsideName(volume string, now time.Time) string {
	for m.index.Volume(record.VolumeKey{Name: policy.AsideName(volume, m.name, now), Engine: m.engine}) != nil {
		now = now.Add(time.Second)
	}
	return policy.AsideName(volume, m.name, now)
}

// RecordSetAside returns the record for a volume that this node created to preserve data. The incarnation is the one that the engine stores
// with the volume, and the origin describes where the data came from and why it was set aside.
func (m *Manager) RecordSetAside(v api.Volume, incarnation int64, origin record.Aside, now time.Time) ([]gossip.Record, error) {
	key := record.VolumeKey{Name: v.Source, Engine: m.engine}
	next := &record.Volume{
		Node: m.self, NodeName: m.name, Driver: "local", Options: v.Options, Incarnation: incarnation, Origin: api.OriginManual, Key: key,
		Stamp: m.writer.First(uint64(m.index.NextVolumeIncarnation(key, now))),
	}
	if old := m.index.Volume(key); old.Exists() {
		*next = *old
		next.Stamp = m.writer.Next(old.Stamp)
	}

	origin.Why = reason.Cut(origin.Why, maxStatusText)
	next.Aside = &origin
	return record.EncodeVolumes([]*record.Volume{next}, now)
}

// OwnSetAsideVolumes lists the volumes in which this node's engine keeps data that was set aside, sorted by name. Only a user removes them.
func OwnSetAsideVolumes(w *world.World) (out []*record.Volume) {
	for _, name := range slices.Sorted(maps.Keys(w.Index.Volumes)) {
		if v := w.Index.Volume(record.VolumeKey{Name: name, Engine: w.Engine}); v.Exists() && v.Aside != nil {
			out = append(out, v)
		}
	}
	return out
}

// NoteFault records a persistent failure with a volume, such as a failing demotion, so that every node can report it. An empty text
// clears the fault. Nothing is written unless this node is the primary and holds the lease, or is awaiting demotion.
func (m *Manager) NoteFault(volume, text string, now time.Time) {
	own := m.index.Volume(record.VolumeKey{Name: volume, Engine: m.engine})
	text = reason.Cut(text, maxStatusText)
	if !own.Exists() || own.Fault == text {
		return
	}
	if !m.awaitsDemotion(volume) && !m.holdsLeases(m.host.World(now), []string{volume}) { // other nodes may be writing the record
		return
	}

	next := *own
	next.Fault, next.Stamp = text, m.writer.Next(own.Stamp)
	m.host.Put(next.Record, now)
}
