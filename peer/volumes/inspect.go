package volumes

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// An inspector looks in the background for faults of data that no record shows: replicas on this node that are old or
// damaged, and volumes that are gone from its engine or were left there by an earlier cluster. Package alerts says what
// to look at and what a finding means. The inspector has the timers, which keep the looks cheap.
type inspector struct {
	// snapshotTime returns the time of this node's replica of a volume, or the zero time if it is not complete. It is nil if the node
	// can have no replicas.
	snapshotTime func(ctx context.Context, volume string) (time.Time, error)
	// damaged reports whether files of that replica are missing or known to differ. It looks at each file, but does not read them.
	// Its context limits only the wait for the engine.
	damaged func(ctx context.Context, volume string) (bool, error)
	// writers names the running containers that use the volume of that replica. Blocked is told of one for each volume.
	writers func(ctx context.Context, volume string) ([]string, error)
	blocked func(by map[string]string)

	// lost returns those of the volumes that this node's engine does not have. It is nil if the node has no volumes.
	lost func(ctx context.Context, volumes []string) ([]string, error)
	// find returns what an earlier cluster has left on this node's engine under a name. It is nil if the node has no volumes.
	find func(ctx context.Context, volume string) (foundVolume, error)
	// left returns the conditions of this node's unnamed volumes, see [alerts.LeftData]. It is nil if the node has no volumes.
	left func(ctx context.Context, w *world.World) ([]alerts.Condition, error)

	replicas, volumes, found, unnamed state.Poller

	mu       sync.Mutex // guards suspects
	suspects []string   // the volumes whose replicas the next round checks for damage
}

// run inspects until ctx ends. A slow look of one kind does not delay the others.
func (in *inspector) run(ctx context.Context, view func() *world.World) {
	var work sync.WaitGroup
	if in.snapshotTime != nil {
		known := map[string]*seenReplica{}
		look := func(w *world.World) []alerts.Condition { return in.lookAtReplicas(ctx, w, known) }
		work.Go(func() { in.replicas.Run(ctx, view, look) })
	}

	if in.lost != nil {
		known := &primaries{}
		look := func(w *world.World) []alerts.Condition { return in.lookForVolumes(ctx, w, known) }
		work.Go(func() { in.volumes.Run(ctx, view, look) })
	}

	if in.find != nil {
		known := map[string]finding{}
		look := func(w *world.World) []alerts.Condition { return in.lookForFound(ctx, w, known) }
		work.Go(func() { in.found.Run(ctx, view, look) })
	}

	if in.left != nil {
		var askAt time.Time
		look := func(w *world.World) []alerts.Condition { return in.lookForLeft(ctx, w, &askAt) }
		work.Go(func() { in.unnamed.Run(ctx, view, look) })
	}

	work.Wait()
}

// Conditions returns what is wrong with the volumes and replicas on this node.
func (m *Manager) Conditions() []alerts.Condition {
	in := m.inspector
	return slices.Concat(in.replicas.Conditions(), in.volumes.Conditions(), in.found.Conditions(), in.unnamed.Conditions())
}

// newInspector returns an inspector of those replicas and volumes that this node can have.
func (m *Manager) newInspector() *inspector {
	in := &inspector{}
	if m.canCopy {
		in.snapshotTime = func(ctx context.Context, volume string) (time.Time, error) {
			return m.replicator.SnapshotTime(ctx, []string{volume})
		}
		in.writers = func(ctx context.Context, volume string) ([]string, error) {
			files, err := state.DriverWith[runtime.FilesDriver](m.state).VolumeFiles(ctx, volume)
			return files.Writers, err
		}
		in.blocked = func(by map[string]string) { m.state.Update(func(c *core.Core) { c.Volumes.SetBlocked(by) }) }
		in.damaged = func(ctx context.Context, volume string) (bool, error) {
			bad, err := m.replicator.Damaged(ctx, []string{volume})
			if errors.Is(err, snapshot.ErrDamaged) { // not even its names can be read
				return true, nil
			}
			return len(bad) > 0, err
		}
	}

	if d := state.DriverWith[runtime.VolumeDriver](m.state); d != nil {
		in.lost = d.LostVolumes
		in.left = m.leftData
		in.find = func(ctx context.Context, volume string) (foundVolume, error) {
			return m.find(ctx, volume, alertScanLimit)
		}
	}
	return in
}

// verifyAndTell reads a replica against its checksums, as [replicate.Replicator.Verify] does, and tells the inspector of damage.
func (m *Manager) verifyAndTell(ctx context.Context, volume string, progress func(read, size int64) error) ([]string, error) {
	damaged, err := m.replicator.Verify(ctx, volume, progress)
	if len(damaged) > 0 {
		m.inspector.suspect(volume)
	}
	return damaged, err
}
