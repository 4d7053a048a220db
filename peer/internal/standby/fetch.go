package standby

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// This file makes the standby copies for which other nodes ask.

var (
	errNoRoom  = errors.New("the disk has too little free space")
	errStalled = errors.New("no progress within the job's start timeout")
)

// serveFetch is the handler of [rpc.FetchStandby].
func (k *Keeper) serveFetch(ctx context.Context, req rpc.StandbyRequest) (rpc.StandbyResponse, error) {
	if k.engine == nil || !k.hasAmpleRoom(req.Size) {
		return rpc.StandbyResponse{Outcome: rpc.StandbyDeclined}, nil
	}

	job := k.state.View().Index.Job(req.Job)
	if job == nil || job.Removed || job.Hash != req.Hash || !k.fetching.CompareAndSwap(false, true) {
		return rpc.StandbyResponse{Outcome: rpc.StandbyBusy}, nil
	}
	defer k.fetching.Store(false)

	log := k.state.Log.WithField("job", req.Job).WithField("image", job.Spec.PinnedImage())
	err := k.fetch(ctx, &job.Spec)
	if err == nil {
		log.Info("fetched a standby copy of an image")
		return rpc.StandbyResponse{Outcome: rpc.StandbyFetched}, nil
	}

	log.WithError(err).Warn("failed to fetch a standby copy of an image")
	if errors.Is(err, errNoRoom) || errors.Is(err, runtime.ErrNoPlatform) {
		return rpc.StandbyResponse{Outcome: rpc.StandbyDeclined}, nil
	}
	return rpc.StandbyResponse{Outcome: rpc.StandbyFailed}, nil
}

// fetch gets the job's images, and marks those that were missing as standby copies.
func (k *Keeper) fetch(ctx context.Context, job *api.Job) error {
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
	if err := k.images.Fetch(ctx, job.Name, spec, progress); err != nil {
		return errors.Join(context.Cause(ctx), err)
	}

	// With the pull policy "never", Fetch also succeeds if no node has the image.
	if _, err := k.engine.FindImage(ctx, spec.Image); err != nil {
		return err
	}

	// A bid uses the driver's old list of images if the engine is slow. Refresh that list now, so that this node wins the repair.
	k.engine.HasImage(spec.Image)

	if engine, ok := k.engine.(runtime.StandbyDriver); ok {
		return engine.MarkStandby(ctx, missing)
	}
	return nil
}

// hasAmpleRoom checks the engine's disks, and that of the data directory, through which a transfer passes.
func (k *Keeper) hasAmpleRoom(size int64) bool {
	disks := []world.Disk{state.Get(k.state, func(c *core.Core) world.Disk { return c.Machine.Disk() })}
	if engine, ok := k.engine.(runtime.DiskDriver); ok {
		for _, dir := range engine.Dirs() {
			room, _ := disk.RoomAt(dir) // zero if the agent does not see the engine's files
			disks = append(disks, world.Disk{Free: room.Free, Size: room.Size})
		}
	}
	return !slices.ContainsFunc(disks, func(d world.Disk) bool { return !d.HasAmpleRoom(size) })
}
