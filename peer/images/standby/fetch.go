package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// This file makes the standby copies for which other nodes ask.

var (
	errNoRoom  = fmt.Errorf("the disk has too little free space for a standby copy: %w", syscall.ENOSPC)
	errStalled = errors.New("no progress within the job's start timeout")
)

// serveFetch is the handler of [rpc.FetchStandby].
func (k *Keeper) serveFetch(ctx context.Context, req rpc.StandbyRequest) (rpc.StandbyResponse, error) {
	if k.engine == nil || !k.hasAmpleRoom(req.Size) {
		return rpc.StandbyResponse{Outcome: rpc.StandbyDeclined}, nil
	}

	job := k.state.View().Index.Job(req.Job)
	if job == nil || job.Removed || job.Hash != req.Hash {
		return rpc.StandbyResponse{Outcome: rpc.StandbyBusy}, nil
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if refusal := k.fetches.enter(cancel); refusal != "" {
		return rpc.StandbyResponse{Outcome: refusal}, nil
	}
	defer k.fetches.leave()

	log := k.state.Log.WithField("job", req.Job).WithField("image", job.Spec.PinnedImage())
	err := k.fetch(ctx, &job.Spec)
	if err == nil {
		log.Info("fetched a standby copy of an image")
		return rpc.StandbyResponse{Outcome: rpc.StandbyFetched}, nil
	}

	log.WithError(err).Warn("failed to fetch a standby copy of an image")
	if images.IsFull(err) || errors.Is(err, runtime.ErrNoPlatform) {
		return rpc.StandbyResponse{Outcome: rpc.StandbyDeclined}, nil
	}
	return rpc.StandbyResponse{Outcome: rpc.StandbyFailed}, nil
}

// fetch gets the job's images, and marks those that were missing as standby copies.
func (k *Keeper) fetch(ctx context.Context, job *api.Job) error {
	began := time.Now()
	missing := slices.DeleteFunc(job.Images(), func(name string) bool {
		_, err := k.engine.FindImage(ctx, name)
		return !errors.Is(err, runtime.ErrNoImage)
	})

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timeout := time.Duration(job.StartTimeout)
	stalled := time.AfterFunc(timeout, func() { cancel(errStalled) })
	defer stalled.Stop()

	var checkedAt time.Time
	progress := func(api.TaskState, string) {
		stalled.Reset(timeout)
		if time.Since(checkedAt) < time.Second {
			return
		}
		checkedAt = time.Now()
		if !k.hasAmpleRoom(0) {
			cancel(errNoRoom)
		}
	}
	spec := runtime.Spec{Image: job.PinnedImage(), Pull: job.Pull, Access: job.Access()}
	err := k.images.FetchStandby(ctx, job.Name, spec, progress)

	// A fetch that has failed may have brought some of the images.
	if err := errors.Join(err, k.mark(context.WithoutCancel(ctx), missing, began)); err != nil {
		return errors.Join(context.Cause(ctx), err)
	}

	// With the pull policy "never", Fetch also succeeds if no node has the image.
	if _, err := k.engine.FindImage(ctx, spec.Image); err != nil {
		return err
	}

	// A bid uses the driver's old list of images if the engine is slow. Refresh that list now, so that this node wins the repair.
	k.engine.HasImage(spec.Image)
	return nil
}

// mark marks as standby copies those of the images that have arrived since the given time.
func (k *Keeper) mark(ctx context.Context, names []string, since time.Time) error {
	if k.store == nil {
		return nil
	}

	arrived := slices.DeleteFunc(names, func(name string) bool {
		_, err := k.engine.FindImage(ctx, name)
		return errors.Is(err, runtime.ErrNoImage)
	})
	return k.store.MarkStandby(ctx, arrived, since)
}

// hasAmpleRoom checks the engine's disks, and that of the data directory, through which a transfer passes.
func (k *Keeper) hasAmpleRoom(size int64) bool {
	return !slices.ContainsFunc(append(k.engineDisks(), k.dataDisk()), func(d world.Disk) bool { return !d.HasAmpleRoom(size) })
}

func (k *Keeper) dataDisk() world.Disk {
	return k.state.Get(func(c *core.Core) world.Disk { return c.Machine.Disk() })
}

// engineDisks returns those disks of the engine that the agent can see.
func (k *Keeper) engineDisks() (disks []world.Disk) {
	engine, ok := k.engine.(runtime.DiskDriver)
	if !ok {
		return nil
	}

	for _, dir := range engine.Dirs() {
		if room, err := disk.RoomAt(dir); err == nil {
			disks = append(disks, world.Disk{Free: room.Free, Size: room.Size, FreeInodes: room.FreeInodes, Inodes: room.Inodes})
		}
	}
	return disks
}
