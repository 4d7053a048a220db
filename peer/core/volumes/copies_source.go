package volumes

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// inspectHome looks at the volumes of a load, and notes in the table what other nodes have to know of them.
func (f *volumeFlow) inspectHome(l record.VolumeGroup) (*effect.InspectVolumes, error) {
	m, found := f.m, &effect.InspectVolumes{Volumes: l.Volumes}
	if err := f.Do(found); err != nil || m.missingDiskOf(l) != "" {
		return found, err
	}
	m.noteHomes(l, f.Now, func(v *record.Volume) {
		v.Lost, v.Mounts = slices.Contains(found.Lost, v.Key.Name), found.Mounts[v.Key.Name]
		v.MayBeEmpty = v.MayBeEmpty && v.Lost // a task uses it, so a move to this node is no leave to start empty later
		if !v.Lost {                          // tasks may have come back to it, since a person has removed the volume for which they had left it
			v.LeftAt, v.AwaitsDemotion = time.Time{}, false
		}
	})
	return found, nil
}

// whyLost says that this node does not have the data of a load now, and what a person can do, or returns nil.
func (m *Manager) whyLost(l record.VolumeGroup, found *effect.InspectVolumes, now time.Time) *reason.Reason {
	w, k := m.host.World(now), m.index.LeadingSlot(l)
	self := w.NameOf(w.Self)
	if point := m.missingDiskOf(l); point != "" {
		return reason.New(reason.PrimaryNoDisk, point, self)
	}
	if len(found.Lost) == 0 {
		return nil
	}
	return w.WhyVolumeLost(k, self, found.Lost[0])
}

// unsendable lists the volumes of a load that this node has lost, or that may be on a disk which is not mounted.
func (m *Manager) unsendable(l record.VolumeGroup, found *effect.InspectVolumes) []string {
	return slices.DeleteFunc(slices.Clone(l.Volumes), func(name string) bool {
		home := record.PrimaryOf(m.index.Volumes[name])
		return !slices.Contains(found.Lost, name) && (home == nil || len(home.Options) == 0 || m.missingDiskOf(l) == "")
	})
}

// whyNoSource is whyLost, and also says that copies have newer data than this node.
func (m *Manager) whyNoSource(l record.VolumeGroup, found *effect.InspectVolumes, now time.Time) *reason.Reason {
	why := m.whyLost(l, found, now)
	if newer := m.newerCopies(l, now); why == nil && len(newer) > 0 {
		return whyBehind(m.host.World(now), m.index.LeadingSlot(l), newer[0])
	}
	return why
}

// whyBehind says that the copy on a node has data of slot k that this node lacks, and what a person can do.
func whyBehind(w *world.World, k record.SlotKey, newer api.NodeID) *reason.Reason {
	if n := w.Node(newer); n.Up() && !n.SetsAside {
		return reason.New(reason.NewerOnOld, w.NameOf(newer))
	}
	return reason.New(reason.PrimaryBehind, w.NameOf(newer), w.NameOf(w.Self), k)
}

// newerCopies lists the nodes whose copies of a load have data that this node never sent, sorted.
func (m *Manager) newerCopies(l record.VolumeGroup, now time.Time) (out []api.NodeID) {
	t := m.upkeeps[l.Volumes[0]]
	if t == nil {
		return nil
	}
	w := m.host.World(now)
	for engine, newer := range t.newer {
		if n := w.NodeOfEngine(engine); newer && n != nil && m.index.HasReplica(l.Volumes[0], engine) {
			out = append(out, n.ID)
		}
	}
	slices.Sort(out)
	return out
}

// missingDiskOf returns the mount point on which data of a load were, if nothing is mounted there, or "".
func (m *Manager) missingDiskOf(l record.VolumeGroup) string {
	for _, k := range l.Slots {
		if point := m.host.MissingDisk(k); point != "" {
			return point
		}
	}
	return ""
}
