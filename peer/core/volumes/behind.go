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
func (p *Planner) CompareWithCopies(f *flow.Flow, spec *api.Job, key record.SlotKey) (outdated []string, why *reason.Reason) {
	for _, name := range spec.BindingVolumes(key.Slot) {
		if !p.isLocal(p.primaryOf(name)) {
			continue
		}

		w := p.host.World(f.Now)
		compare := &effect.CompareCopies{Volume: name}
		for _, node := range CopyNodes(w, []string{name}) {
			if w.Node(node).Up() {
				compare.At = append(compare.At, node)
			}
		}
		if len(compare.At) > 0 {
			_ = f.Do(compare) // after an error, there are no answers
		}

		w = p.host.World(f.Now)
		for node, isNewer := range compare.IsNewer {
			p.noteNewerCopy([]string{name}, w.Node(node).Engine(), isNewer)
		}
		if newer := p.nodesWithNewerCopies(record.VolumeGroup{Volumes: []string{name}}, f.Now); len(newer) > 0 {
			outdated = append(outdated, name)
			why = reason.New(reason.VolumeBehind, w.NameOf(newer[0]), name, p.name, key)
		}
	}
	return outdated, why
}

// OutrankCopies records that a user has chosen this node's data over newer copies, as [Planner.KeepPrimary] does.
func (p *Planner) OutrankCopies(names []string, now time.Time) {
	for _, name := range names {
		if primary := p.primaryOf(name); p.isLocal(primary) {
			next := *primary
			next.Outrank(primary)
			next.Stamp = p.writer.NextStamp(primary.Stamp)
			p.host.Put(next.Record, now)
		}
	}
}
