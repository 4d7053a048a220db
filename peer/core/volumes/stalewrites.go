package volumes

// This file records that local tasks have run on data that the cluster had given up. The evidence is the
// containers: unlike the times of files, they are visible without root, and need no scan.

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	maxStaleWrites = 256              // limits the size of a node's record
	moveNoticeTime = 10 * time.Second // how long a connected node may take to begin stopping a task that a user has moved
)

// recordStaleWrites keeps this node's [record.StaleWrites] up to date. An entry outlasts its container, and ends when the
// data is removed or becomes current again.
func (p *Planner) recordStaleWrites(w *world.World) {
	if p.engine == "" || w.Node(p.self).Engine() != p.engine {
		return
	}

	writes := policy.StaleWritesOn(w, p.self)
	listing := p.host.Listing()
	for i := range listing.Containers {
		for _, write := range p.writesOf(&listing.Containers[i], listing) {
			isListed := slices.ContainsFunc(writes, func(listed record.StaleWrite) bool { return listed.Source == write.Source })
			if !isListed && len(writes) < maxStaleWrites && policy.IsStaleWrite(w, p.self, write) {
				writes = append(writes, write)
			}
		}
	}

	old := p.index.StaleWrites[p.self]
	if slices.Equal(writes, old.All()) {
		return
	}

	next := &record.StaleWrites{Node: p.self, Writes: writes, Removed: len(writes) == 0}
	if next.Removed {
		next.Stamp = p.writer.RemovalStamp(old.Stamp)
	} else {
		next.Stamp = p.writer.FirstStamp(record.NextIncarnation(w.Now.UnixMilli(), old))
	}
	p.host.Put(next.Record, w.Now)
}

// writesOf lists the volumes and directories to which a container has had write access, with the latest time at
// which it is known to have been in service. Its exit time is no evidence, since Docker dates a power cut at the next boot.
func (p *Planner) writesOf(container *action.Container, listing action.Listing) (writes []record.StaleWrite) {
	key := container.Key()
	job := p.index.Job(key.Job)
	if job == nil || job.Removed || len(job.Spec.Volumes) == 0 || container.StartedAt.IsZero() {
		return nil
	}

	// The version that a stale node has deployed may be lost by now.
	running := container.State == runtime.Running && !listing.Unlisted[container.Driver]
	spec := job.SpecWithHash(container.Labels.TemplateHash)
	if spec == nil && !running {
		return nil
	}
	if spec == nil {
		spec = &job.Spec
	}

	// What a task writes while it stops for a move is left behind at the user's request.
	at := container.StartedAt
	stopTime := moveNoticeTime + 2*time.Duration(container.Labels.StopTimeout) // the hooks, then the signal
	if running && listing.At.Sub(at) > stopTime {
		at = listing.At.Add(-stopTime)
	}

	for _, source := range slices.Concat(spec.BindingVolumes(key.Slot), spec.Data()) {
		if record.IsPath(source) || spec.WritesVolume(source) {
			writes = append(writes, record.StaleWrite{Job: key.Job, Slot: key.Slot, Source: source, At: at.UTC()})
		}
	}
	return writes
}
