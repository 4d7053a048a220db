package replicate

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
)

// joinTime is how long after connecting to a node an update waits for it to catch up. One that needs longer gets the next snapshot.
var joinTime = 5 * time.Second

// Values for the first argument of [dirsync.Source.Round].
const (
	writersRunning = false
	writersStopped = true
)

// awaitCopies waits for the nodes that the next snapshot should reach: for the first one, and for each other one during its joinTime.
func (g *volumeGroup) awaitCopies(ctx context.Context, progress func(string)) {
	g.awaitFirstCopy(ctx, progress)
	for _, r := range g.remotes {
		select {
		case <-r.caughtUp:
		case <-time.After(joinTime - time.Since(r.connectedAt)):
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

// awaitFirstCopy waits until one node has finished its initial sync, and then gives the others a grace period. It
// returns at once if a copy is already up to date. The optional progress callback is called twice a second.
func (g *volumeGroup) awaitFirstCopy(ctx context.Context, progress func(string)) {
	if g.sources != nil { // shared sources exist once a copy is in sync
		return
	}

	start := time.Now()
	ticker := time.NewTicker(500 * time.Millisecond)
	defer ticker.Stop()

	var graceOver <-chan time.Time // nil until the first node has caught up
	for {
		pending, anyReady := g.catchUpStatus()
		if pending == nil {
			return
		}
		if anyReady && graceOver == nil {
			gracePeriod := time.Since(start)/2 + time.Second
			graceOver = time.After(gracePeriod)
		}

		select {
		case <-g.caughtUp: // check the nodes again
		case <-graceOver:
			return
		case <-ctx.Done():
			return
		case <-ticker.C:
			if progress != nil {
				progress(*pending.detail.Load())
			}
		}
	}
}

// catchUpStatus returns one of the nodes that are still catching up, or nil, and whether any node has succeeded.
func (g *volumeGroup) catchUpStatus() (pending *remote, anyReady bool) {
	for _, node := range g.remotes {
		if !node.isCaughtUp() {
			pending = node
		} else if node.err == nil {
			anyReady = true
		}
	}
	return pending, anyReady
}

// inSync lists the remotes that have caught up, have not failed, and are served by the group's shared sources.
func (g *volumeGroup) inSync() []*remote {
	var nodes []*remote
	for _, node := range g.remotes {
		if node.isReady() && node.sources == nil {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// updateWithRetry runs an update. If connections turn out to be broken, it reconnects and repeats the update once.
func (g *volumeGroup) updateWithRetry(ctx context.Context, request Update) (time.Time, time.Duration, error) {
	g.awaitCopies(ctx, request.Progress)
	snapshotTime, pause, err := g.update(ctx, request)

	// Only an update finds out that a stream has ended, for example after a reload of the other agent.
	reconnected := g.reconnect(request)
	if reconnected {
		g.awaitCopies(ctx, request.Progress)
		if g.needsRepeat() {
			return g.update(ctx, request)
		}
	}
	return snapshotTime, pause, err
}

// update takes one snapshot, and sends it to all nodes that have caught up.
// It returns the time of the last confirmed snapshot, and how long the containers were frozen.
func (g *volumeGroup) update(ctx context.Context, request Update) (time.Time, time.Duration, error) {
	startTime := g.nextSnapshotTime()
	if request.TasksStopped {
		return g.updateStopped(ctx, request)
	}
	if err := g.backoff.checkRetryDue(time.Now(), request.MaxPause); err != nil {
		return g.snapshotTime, 0, err
	}

	var watched watchers
	defer watched.close()
	if err := g.precopy(ctx, &watched); err != nil {
		return g.snapshotTime, 0, err
	}
	if len(g.inSync()) == 0 { // no node can receive the snapshot
		g.sources = nil
		return time.Time{}, 0, nil
	}
	if g.dirty {
		return g.sendSnapshot(ctx, request, watched)
	}

	// Nothing has changed, so advance the snapshot time without freezing the containers.
	emptyMessage := func(*remote) message { return message{} }
	g.commit(ctx, startTime, emptyMessage)
	return g.finishUpdate(startTime), 0, nil
}

// updateStopped is update after the tasks have stopped. It needs no precopy, since the final pass sends everything.
func (g *volumeGroup) updateStopped(ctx context.Context, request Update) (time.Time, time.Duration, error) {
	if err := g.mergeCaughtUp(ctx); err != nil {
		return g.snapshotTime, 0, err
	}
	if len(g.inSync()) == 0 { // no node can receive the snapshot
		g.sources = nil
		return time.Time{}, 0, nil
	}
	return g.sendSnapshot(ctx, request, watchers{})
}

// sendSnapshot briefly freezes the containers to read the last changes, and completes the snapshot on the up-to-date
// nodes. It returns the time of the last confirmed snapshot, and how long the containers were frozen.
func (g *volumeGroup) sendSnapshot(ctx context.Context, request Update, watched watchers) (time.Time, time.Duration, error) {
	pass, passErr := g.finalPass(ctx, request, watched)
	shouldReconnect := g.backoff.record(time.Now(), request.MaxPause, passErr)
	if shouldReconnect {
		// Disconnect the nodes, since their uncommitted changes grow with each failed attempt.
		for _, node := range g.inSync() {
			node.err = passErr
		}
	}

	// These changes will not be read again, so send them even if the pass has failed.
	g.sendBuffered(pass.steps)
	pass.steps = nil // lets the buffered data be garbage collected
	if passErr != nil {
		return g.snapshotTime, pass.pause, passErr
	}

	sendsAllNames := g.anyNodeLacksNames()
	g.commit(ctx, pass.snapshotTime, g.entriesMessage())
	if sendsAllNames {
		releaseMemory(g.countNames())
	}
	return g.finishUpdate(pass.snapshotTime), pass.pause, nil
}

// sendBuffered sends the buffered steps of each volume to the nodes that are in sync.
func (g *volumeGroup) sendBuffered(stepsByVolume [][]dirsync.Step) {
	for i, steps := range stepsByVolume {
		send := g.stepSender(i)
		for _, step := range steps {
			_ = send(step) // errors are stored in the remotes
		}
	}
}

// anyNodeLacksNames reports whether a node that is in sync has yet to receive the full list of entries.
func (g *volumeGroup) anyNodeLacksNames() bool {
	for _, node := range g.inSync() {
		if !node.hasNames {
			return true
		}
	}
	return false
}

// precopy sends as much as possible while the containers still run, to keep the later pause short. It also takes in the
// nodes that have finished their initial sync. It sets *watched to file watchers that record all later changes.
func (g *volumeGroup) precopy(ctx context.Context, watched *watchers) error {
	const attempts = 2 // try once more if the watchers overflow: the burst of writes may be over
	for range attempts {
		watched.close()
		*watched = g.watch()

		if err := g.round(ctx); err != nil {
			return err
		}
		if err := g.mergeCaughtUp(ctx); err != nil {
			return err
		}
		if !g.dirty {
			return nil
		}

		sawAllChanges := watched.collect()
		if sawAllChanges {
			return nil
		}
	}
	return nil
}

// round scans the volumes once without pausing the containers, and sends the changes to the up-to-date nodes. It sets
// g.dirty if anything has changed.
func (g *volumeGroup) round(ctx context.Context) error {
	for i, source := range g.sources {
		source.Thorough = true
		source.Progress = func(dirsync.Round) error { return ctx.Err() }

		stats, err := source.Round(writersRunning, g.stepSender(i))
		if !stats.Unchanged { // checked before err, since a round that fails may have sent steps
			g.dirty = true
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// stepSender returns a function that compresses one change (a step) to a volume, and sends it to all up-to-date nodes. The
// function always returns nil. It stores errors in node.err, so that one failing node does not stop the others.
func (g *volumeGroup) stepSender(volume int) func(dirsync.Step) error {
	nodes := g.inSync()
	return func(step dirsync.Step) error {
		compressed := g.compressor.Compress(step)
		g.sent += int64(len(compressed.Data))

		for _, node := range nodes {
			if node.err == nil {
				node.err = node.sendStep(volume, compressed)
			}
		}
		return nil
	}
}

// mergeCaughtUp brings the nodes that have caught up in sync, by merging their sources into the shared ones of the group.
func (g *volumeGroup) mergeCaughtUp(ctx context.Context) error {
	for _, node := range g.remotes {
		if node.awaitsMerge() {
			g.mergeNode(node)
		}
	}
	return ctx.Err()
}

// mergeNode adds a node that has finished its initial sync to the regular updates. So far the node had its own change
// scanners (sources). From now on it shares the group's, so that one scan serves all nodes. A failure is stored in
// node.err.
func (g *volumeGroup) mergeNode(node *remote) {
	// Send what has changed since the node caught up.
	node.err = node.round()
	if node.err != nil {
		return
	}
	g.advanceLatest(node.snapshotTime)
	g.dirty = true

	if len(g.inSync()) == 0 {
		// No other node is in sync, so this node's sources become the shared ones.
		g.sources = node.sources
		g.continuous = false // the snapshot history may have a gap
	} else {
		for i := range g.sources {
			g.mergeSource(node, i)
		}
	}
	node.sources = nil
}

// mergeSource merges a node's own change scanner for one volume into the scanner that the other nodes share. The merge may
// send changes to both sides. A failure is stored in node.err.
func (g *volumeGroup) mergeSource(node *remote, volume int) {
	send := node.stepSender(volume)
	sendToNode := func(step dirsync.Step) error {
		if node.err == nil {
			node.err = send(step)
		}
		return nil // the merge must finish for the other nodes
	}

	shared := g.sources[volume]
	err := shared.Merge(node.sources[volume], g.stepSender(volume), sendToNode)
	node.err = errors.Join(node.err, err)
}

// commit sends the last message of a snapshot to all up-to-date nodes, and waits until each has stored the snapshot or
// failed. It calls buildMessage concurrently, once per node. Failures are stored in node.err.
func (g *volumeGroup) commit(ctx context.Context, snapshotTime time.Time, buildMessage func(*remote) message) {
	g.recordInTimelines(snapshotTime)

	var calls sync.WaitGroup
	for _, node := range g.inSync() {
		calls.Go(func() {
			msg := buildMessage(node)
			if node.err != nil { // buildMessage has failed to send a batch of entries
				return
			}
			msg.At = snapshotTime.UnixNano()
			_, node.err = node.call(ctx, msg)
		})
	}
	calls.Wait()
}

// finishUpdate makes at the group's snapshot time if at least one node has confirmed it, and returns the group's snapshot time.
func (g *volumeGroup) finishUpdate(at time.Time) time.Time {
	if len(g.inSync()) > 0 {
		g.snapshotTime = at
		g.dirty = false
	}
	return g.snapshotTime
}
