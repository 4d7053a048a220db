package volumes

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// An inspector checks in the background for volume problems that the table does not show: local copies that are stale or damaged, volumes
// that are missing from the engine, and data that has no record. Package alerts decides what to check and what a finding means. The
// inspector schedules the checks so that they stay cheap.
type inspector struct {
	// snapshotTime returns the snapshot time of the local copy of a volume, or the zero time if the copy is incomplete. It is nil if the
	// node cannot hold copies.
	snapshotTime func(ctx context.Context, volume string) (time.Time, error)
	// damaged reports whether files of the local copy are missing or known to differ. It checks every file without reading the contents.
	// The context limits only the wait for the engine.
	damaged func(ctx context.Context, volume string) (bool, error)
	// writers returns the names of the running containers that use the volume of a local copy.
	writers func(ctx context.Context, volume string) ([]string, error)

	// setBlocked receives, for each local copy, the name of one such container, or "".
	setBlocked func(by map[string]string)

	// lostVolumes reports which of the volumes are missing from this node's engine. It is nil if the node does not support volumes.
	lostVolumes func(ctx context.Context, volumes []string) ([]string, error)
	// findVolume is [Manager.findVolume]. It is nil if the node does not support volumes.
	findVolume func(ctx context.Context, volume string) (*policy.Find, error)
	// checkAnonymous is [Manager.checkAnonymousVolumes]. It is nil if the node does not support volumes.
	checkAnonymous func(ctx context.Context, w *world.World, last *anonymousCheck) []alerts.Condition

	copies, volumes, foundData, anonymous state.Poller

	mu       sync.Mutex // guards suspects
	suspects []string   // the volumes whose copies the next round checks for damage
}

// run polls for volume problems until ctx is done. It skips the checks that this node does not support. Each check has its own goroutine,
// so a slow check does not delay the others.
func (in *inspector) run(ctx context.Context, view func() *world.World) {
	var work sync.WaitGroup

	// Check for stale or damaged copies.
	if in.snapshotTime != nil {
		cache := map[string]*cachedCopy{}
		check := func(w *world.World) []alerts.Condition { return in.inspectCopies(ctx, w, cache) }
		work.Go(func() { in.copies.Run(ctx, view, check) })
	}

	// Check for volumes that have disappeared from the engine.
	if in.lostVolumes != nil {
		cache := &idleVolumeCheck{}
		check := func(w *world.World) []alerts.Condition { return in.checkIdleVolumes(ctx, w, cache) }
		work.Go(func() { in.volumes.Run(ctx, view, check) })
	}

	// Check for data that has no record.
	if in.findVolume != nil {
		cache := map[string]cachedScan{}
		check := func(w *world.World) []alerts.Condition { return in.checkFoundData(ctx, w, cache) }
		work.Go(func() { in.foundData.Run(ctx, view, check) })
	}

	// Check for data in anonymous volumes that was left behind or is not copied.
	if in.checkAnonymous != nil {
		last := &anonymousCheck{}
		check := func(w *world.World) []alerts.Condition { return in.checkAnonymous(ctx, w, last) }
		work.Go(func() { in.anonymous.Run(ctx, view, check) })
	}

	work.Wait()
}

// Conditions returns the problems that the background checks have found with this node's volumes and copies.
func (m *Manager) Conditions() []alerts.Condition {
	in := m.inspector
	return slices.Concat(
		in.copies.Conditions(), in.volumes.Conditions(), in.foundData.Conditions(), in.anonymous.Conditions(),
		m.undeletedConditions(),
	)
}

// newInspector returns an inspector with the checks that this node's drivers support.
func (m *Manager) newInspector() *inspector {
	in := &inspector{}
	if m.canCopy {
		in.damaged = m.isCopyDamaged
		in.writers = m.writersOf
		in.snapshotTime = func(ctx context.Context, volume string) (time.Time, error) {
			return m.replicator.SnapshotTime(ctx, []string{volume})
		}
		in.setBlocked = func(writers map[string]string) {
			m.state.Update(func(c *core.Core) { c.Volumes.SetBlocked(writers) })
		}
	}

	if driver := m.state.DriverWith[runtime.VolumeDriver](); driver != nil {
		in.lostVolumes = driver.LostVolumes
		in.checkAnonymous = m.checkAnonymousVolumes
		in.findVolume = func(ctx context.Context, volume string) (*policy.Find, error) {
			return m.findVolume(ctx, volume, alertScanLimit)
		}
	}
	return in
}

// isCopyDamaged reports whether files of the local copy of a volume are missing or known to differ.
func (m *Manager) isCopyDamaged(ctx context.Context, volume string) (bool, error) {
	damaged, err := m.replicator.Damaged(ctx, []string{volume})
	if errors.Is(err, snapshot.ErrDamaged) {
		// Even the copy's list of files is unreadable.
		return true, nil
	}
	return len(damaged) > 0, err
}

// writersOf returns the names of the running containers that may write to a volume.
func (m *Manager) writersOf(ctx context.Context, volume string) ([]string, error) {
	driver := m.state.DriverWith[runtime.FilesDriver]()
	files, err := driver.VolumeFiles(ctx, volume)
	return files.Writers, err
}

// verifyAndReport verifies the local copy of a volume with [replicate.Replicator.Verify]. If the copy is damaged, it notifies the
// inspector, which then reports the damage in its next round.
func (m *Manager) verifyAndReport(ctx context.Context, volume string, progress func(read, size int64) error) ([]string, error) {
	damaged, err := m.replicator.Verify(ctx, volume, progress)
	if len(damaged) > 0 {
		m.inspector.scheduleDamageCheck(volume)
	}
	return damaged, err
}
