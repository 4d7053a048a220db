package volumes

import (
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// dateCopies lists the loads whose home is away, and whose copies on this node have not been dated since.
func (m *Manager) dateCopies(w *world.World) (out []action.Action) {
	for _, name := range m.index.Replicated() {
		used, slots := record.PrimaryOf(m.index.Volumes[name]), m.index.SlotsMounting(name)
		if len(slots) == 0 || !m.index.HasReplica(name, m.engine) || !w.LacksPrimary(name) && (used == nil || w.IsReachable(used)) {
			delete(m.dated, name)
			continue
		}
		if l := w.GroupOf(slots[0]); m.index.HasReplicas(l, m.engine) && l.Volumes[0] == name && !m.dated[name] {
			m.dated[name] = true
			out = append(out, action.RecordSnapshotTime{VolumeGroup: l})
		}
	}
	return out
}

func (f *volumeFlow) date(a action.RecordSnapshotTime) {
	m, e := f.m, &effect.ReadSnapshotTime{Volumes: a.Volumes}
	if err := f.Do(e); err != nil {
		m.log.WithError(err).WithField("volumes", strings.Join(a.Volumes, ", ")).Debug("it is not known which moment the copies here show")
		delete(m.dated, a.Volumes[0])
		return
	}
	var recs []*record.Volume
	for _, name := range a.Volumes {
		v := m.index.Volume(record.VolumeKey{Name: name, Engine: m.engine})
		if v == nil || v.Removed || !v.Replica || v.SnapshotTime.Equal(e.SnapshotTime) && v.Damaged == e.Damaged {
			continue
		}
		next := *v
		next.SnapshotTime, next.Damaged, next.Stamp = e.SnapshotTime.UTC(), e.Damaged, m.writer.Next(v.Stamp)
		recs = append(recs, &next)
	}
	_, _ = f.StoreVolumes(recs...) // if too few disks have them, they are in the table of this node all the same
}

// OwnReplicas lists the volumes of which this node has copies, together those that show one moment.
func OwnReplicas(w *world.World) (out [][]string) {
	seen := map[string]bool{}
	for _, name := range w.Index.Replicated() {
		if seen[name] || !w.Index.HasReplica(name, w.Engine) {
			continue
		}
		names := []string{name}
		if slots := w.Index.SlotsMounting(name); len(slots) > 0 && w.HasData(name) && !w.Index.IsSplit(slots[0]) {
			names = w.GroupOf(slots[0]).Volumes
		}
		for _, name := range names {
			seen[name] = true
		}
		out = append(out, names)
	}
	return out
}

// PromoteLimit is how long a node may take to make its copies plain volumes.
const PromoteLimit = 5 * time.Minute
