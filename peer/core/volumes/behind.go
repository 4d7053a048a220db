package volumes

// This file keeps a task from starting on a primary that has lost data which its copies still have.

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// CompareWithCopies lists the task's volumes on this node that are older than a copy, with the reason for which the task should wait.
// It is a step of the caller's flow. A copy that does not answer counts as it did last time, so it delays no ordinary start.
func (m *Manager) CompareWithCopies(f *flow.Flow, spec *api.Job, key record.SlotKey) (outdated []string, why *reason.Reason) {
	for _, name := range spec.BindingVolumes(key.Slot) {
		if !m.isLocal(m.primaryOf(name)) {
			continue
		}

		w := m.host.World(f.Now)
		compare := &effect.CompareCopies{Volume: name}
		for _, node := range ReplicaNodes(w, []string{name}) {
			if w.Node(node).Up() {
				compare.At = append(compare.At, node)
			}
		}
		if len(compare.At) > 0 {
			_ = f.Do(compare) // after an error, there are no answers
		}

		w = m.host.World(f.Now)
		for node, isNewer := range compare.IsNewer {
			m.noteNewerCopy([]string{name}, w.Node(node).Engine(), isNewer)
		}
		if newer := m.nodesWithNewerCopies(record.VolumeGroup{Volumes: []string{name}}, f.Now); len(newer) > 0 {
			outdated = append(outdated, name)
			why = reason.New(reason.VolumeBehind, w.NameOf(newer[0]), name, m.name, key)
		}
	}
	return outdated, why
}

// OutrankCopies records that a user has chosen this node's data over newer copies, as [Manager.KeepPrimary] does.
func (m *Manager) OutrankCopies(names []string, now time.Time) {
	for _, name := range names {
		if primary := m.primaryOf(name); m.isLocal(primary) {
			next := *primary
			next.Outrank(primary)
			next.Stamp = m.writer.NextStamp(primary.Stamp)
			m.host.Put(next.Record, now)
		}
	}
}
