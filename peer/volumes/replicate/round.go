package replicate

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// joinTime is how long after connecting to a node an update waits for it to catch up. One that needs longer gets the next snapshot.
var joinTime = 5 * time.Second

// awaitReplicas waits for the nodes that the next snapshot should reach: for the first one, and for each other one during its joinTime.
func (g *volumeGroup) awaitReplicas(ctx context.Context, progress func(string)) {
	g.awaitFirstReplica(ctx, progress)
	for _, r := range g.remotes {
		select {
		case <-r.caughtUp:
		case <-time.After(joinTime - time.Since(r.began)):
		case <-ctx.Done():
		}
	}
}

// needsRepeat reports whether an update has reached no node, or a further one has caught up since.
func (g *volumeGroup) needsRepeat() bool {
	for _, r := range g.remotes {
		if r.awaitsMerge() {
			return true
		}
	}
	return len(g.inSync()) == 0
}

// awaitFirstReplica returns at once if a replica is in sync. Otherwise it waits until one node has caught up, and then half as long again
// for the others. Unless progress is nil, it calls that twice a second.
func (g *volumeGroup) awaitFirstReplica(ctx context.Context, progress func(string)) {
	began := time.Now()
	ticks := time.NewTicker(500 * time.Millisecond)
	defer ticks.Stop()
	var late <-chan time.Time
	for g.sources == nil {
		var coming, near *remote
		for _, r := range g.remotes {
			if !r.isCaughtUp() {
				coming = r
			} else if r.err == nil {
				near = r
			}
		}
		if coming == nil {
			return
		}
		if near != nil && late == nil {
			late = time.After(time.Since(began)/2 + time.Second)
		}
		select {
		case <-g.caughtUp:
		case <-late:
			return
		case <-ctx.Done():
			return
		case <-ticks.C:
			if progress != nil {
				progress(*coming.detail.Load())
			}
		}
	}
}

// inSync lists the remotes that have caught up, have not failed, and are served by the group's shared sources.
func (g *volumeGroup) inSync() (out []*remote) {
	for _, r := range g.remotes {
		if r.isCaughtUp() && r.err == nil && r.sources == nil {
			out = append(out, r)
		}
	}
	return out
}

// update takes one snapshot, and sends it to all nodes that have caught up. It returns the time of the last confirmed snapshot, and how
// long the containers were frozen.
func (g *volumeGroup) update(ctx context.Context, u Update) (at time.Time, pause time.Duration, err error) {
	at = g.nextSnapshotTime()
	if why := g.backoff.blocked(time.Now(), u.MaxPause); why != nil && !u.Last {
		return g.snapshotTime, 0, why
	}
	var watched watchers
	defer watched.close()
	if err = g.precopy(ctx, u.Last, &watched); err != nil {
		return g.snapshotTime, 0, err
	}
	if len(g.inSync()) == 0 {
		g.sources = nil
		return time.Time{}, 0, nil
	}
	if !g.dirty && !u.Last {
		g.commit(ctx, at, func(*remote) message { return message{} })
		return g.finishUpdate(at), 0, nil
	}
	found, at, pause, err := g.finalPass(ctx, u, watched)
	if g.backoff.record(time.Now(), u.MaxPause, err) {
		for _, r := range g.inSync() {
			r.err = err // disconnect it: its pending delta would grow with each attempt
		}
	}
	for i, steps := range found { // even after an error, since the sources count these steps as sent
		for _, s := range steps {
			_ = g.send(i)(s)
		}
	}
	if err != nil {
		return g.snapshotTime, pause, err
	}
	fresh := slices.ContainsFunc(g.inSync(), func(r *remote) bool { return !r.hasNames })
	g.commit(ctx, at, g.namesMessage())
	if fresh {
		releaseMemory(g.countNames())
	}
	return g.finishUpdate(at), pause, nil
}

// precopy sends the changes that can be found while programs still write, and brings the nodes that have caught up in sync. It leaves in
// watched the watchers that have seen all changes since then.
func (g *volumeGroup) precopy(ctx context.Context, last bool, watched *watchers) error {
	if last { // the tasks have stopped, so the final pass sends everything
		return g.mergeCaughtUp(ctx)
	}
	for range 2 { // try once more if the watchers overflow: the burst may be over
		watched.close()
		*watched = g.watch()
		if err := g.round(ctx); err != nil {
			return err
		}
		if err := g.mergeCaughtUp(ctx); err != nil || !g.dirty || watched.collect() {
			return err
		}
	}
	return nil
}

// round runs one sync round for the nodes that are in sync, while programs write. It sets dirty if anything has changed.
func (g *volumeGroup) round(ctx context.Context) error {
	for i, s := range g.sources {
		s.Thorough = true
		s.Progress = func(dirsync.Round) error { return ctx.Err() }
		r, err := s.Round(false, g.send(i))
		g.dirty = g.dirty || !r.Unchanged // even a round that fails may have sent steps
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// send returns a function that compresses a step of the volume with that index, and sends it to all nodes that are in sync now. The
// function never fails: it stores an error in the remote that caused it.
func (g *volumeGroup) send(volume int) func(dirsync.Step) error {
	to := g.inSync()
	return func(s dirsync.Step) error {
		s = g.compressor.Compress(s)
		g.sent += int64(len(s.Data))
		for _, r := range to {
			if r.err == nil {
				r.err = r.client.Send(message{Volume: volume, Step: r.ids[volume].Step(s)})
			}
		}
		return nil
	}
}

// mergeCaughtUp brings the nodes that have caught up in sync, by merging their sources into the shared ones of the group.
func (g *volumeGroup) mergeCaughtUp(ctx context.Context) error {
	for _, r := range g.remotes {
		if !r.awaitsMerge() {
			continue
		}
		r.err = r.round()
		if r.err != nil { // sends what has changed since it caught up
			continue
		}
		if r.snapshotTime.After(g.latest) {
			g.latest = r.snapshotTime
		}
		g.dirty = true
		if len(g.inSync()) == 0 {
			g.sources = r.sources
			r.sources = nil
			g.continuous = false
			continue
		}
		for i, s := range g.sources {
			r.err = errors.Join(r.err, s.Merge(r.sources[i], g.send(i), func(step dirsync.Step) error {
				if r.err == nil {
					r.err = r.send(i)(step)
				}
				return nil // the merge must finish for the other nodes
			}))
		}
		r.sources = nil
	}
	return ctx.Err()
}

// commit tells all nodes that are in sync that their deltas are complete for the snapshot at, and waits until each has made its delta
// durable or has failed. It calls names concurrently, once for each node, to build the rest of the message.
func (g *volumeGroup) commit(ctx context.Context, at time.Time, names func(*remote) message) {
	g.recordInTimelines(at)
	var calls sync.WaitGroup
	for _, r := range g.inSync() {
		calls.Go(func() {
			m := names(r)
			m.At = at.UnixNano()
			if r.err == nil {
				_, r.err = r.call(ctx, m)
			}
		})
	}
	calls.Wait()
}

// finishUpdate makes at the group's snapshot time if at least one node has confirmed it, and returns the group's snapshot time.
func (g *volumeGroup) finishUpdate(at time.Time) time.Time {
	if len(g.inSync()) == 0 {
		return g.snapshotTime
	}
	g.snapshotTime, g.dirty = at, false
	return g.snapshotTime
}
