package volumes

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

// demote lists the volumes that tasks have left for a copy, together those of one load.
func (m *Manager) demote(w *world.World) (out []action.Action) {
	var due []string
	for k, v := range m.index.Records {
		if k.Engine == m.engine && m.awaitsDemotion(k.Name) && w.NodeOfVolume(v) == m.self && !w.Now.Before(m.demoteAt[k.Name]) {
			due = append(due, k.Name)
		}
	}
	slices.Sort(due)
	for _, name := range due {
		l := record.VolumeGroup{Volumes: []string{name}}
		if slots := m.index.SlotsMounting(name); len(slots) > 0 && w.HasData(name) && !m.index.IsSplit(slots[0]) {
			l = w.GroupOf(slots[0])
		}
		names := slices.DeleteFunc(slices.Clone(l.Volumes), func(name string) bool { return !slices.Contains(due, name) })
		if names[0] == name && !slices.ContainsFunc(names, m.usesVolume) && m.missingDiskOf(l) == "" {
			out = append(out, action.Demote{Volumes: names})
		}
	}
	return out
}

// awaitsDemotion reports whether tasks have left a volume of this node for a copy, and it is still as they left it.
func (m *Manager) awaitsDemotion(name string) bool {
	v, home := m.index.Volume(record.VolumeKey{Name: name, Engine: m.engine}), record.PrimaryOf(m.index.Volumes[name])
	return v != nil && v.AwaitsDemotion && !v.Removed && home != nil && home.Key != v.Key && home.LeftAt.IsZero()
}

// usesVolume reports whether a container of this node may still write to a volume.
func (m *Manager) usesVolume(name string) bool {
	return slices.ContainsFunc(m.host.Listing().Containers, func(h action.Container) bool {
		j := m.index.Jobs[h.Labels.Job]
		return h.State != runtime.Exited && (j == nil || slices.Contains(j.Spec.BindingVolumes(h.Labels.Slot), name))
	})
}

// flowOfDemote returns the flow that makes copies of volumes.
func (m *Manager) flowOfDemote(a action.Demote) *flow.Flow {
	return m.flow(func(f *volumeFlow) {
		wait := func(pause time.Duration) {
			for _, name := range a.Volumes {
				m.demoteAt[name] = f.Now.Add(pause)
			}
		}
		wait(takeMost)
		if err := f.demote(a); err != nil {
			m.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).Warn("what tasks have left here cannot become a copy yet, trying again")
		}
		wait(discardPause)
	})
}

func (f *volumeFlow) demote(a action.Demote) error {
	m, w := f.m, f.m.host.World(f.Now)
	if slices.ContainsFunc(a.Volumes, func(name string) bool { return !m.awaitsDemotion(name) }) {
		return errors.New("somebody has moved it meanwhile")
	}
	own := m.index.Volume(record.VolumeKey{Name: a.Volumes[0], Engine: m.engine})
	e := &effect.DemoteVolumes{Volumes: a.Volumes, Left: own.LeftAt, Sent: own.SnapshotTime}
	if slots := m.index.SlotsMounting(a.Volumes[0]); len(slots) > 0 && m.wishOf(w.GroupOf(slots[0])).count > 0 {
		if err := f.Do(e); err != nil {
			return err
		}
	}
	var next []*record.Volume
	for _, name := range slices.DeleteFunc(slices.Clone(a.Volumes), func(name string) bool { return !m.awaitsDemotion(name) }) {
		v, _ := m.copyOn(name, w.Node(m.self), f.Now)
		if !slices.Contains(e.Demoted, name) {
			left := *m.index.Volume(v.Key)
			left.Stamp, v = v.Stamp, &left
		}
		if v.AwaitsDemotion, v.SnapshotTime = false, (time.Time{}); v.Replica && v.Incarnation == 0 {
			v.Incarnation = int64(v.Stamp.Major) // so that the copy can be deleted, though the volume is not orch's
		}
		v.Diverged = v.Replica && e.Sent.IsZero()
		next = append(next, v)
	}
	_, _ = f.StoreVolumes(next...) // if too few disks have them, they are in the table of this node all the same
	return nil
}
