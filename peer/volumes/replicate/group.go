package replicate

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
)

// idleTimeout is how long the connections of a volume group stay open after its last update.
const idleTimeout = 3 * time.Hour

// volumeGroup is the primary's state for volumes that are snapshotted and replicated together.
type volumeGroup struct {
	*Replicator
	names   []string // the names of the volumes, sorted
	tenures string   // the VolumeInfo.Tenure of each volume when the group was created, joined
	lock    chan struct{}
	ctx     context.Context // ends when the group is closed
	cancel  context.CancelFunc
	expire  *time.Timer // calls cancel after idleTimeout; stopped while lock is held

	// The fields below belong to whoever holds lock, by having sent to it.
	volumes      []*volume
	sources      []*dirsync.Source // for each volume, the source that all copies in sync share; nil if none is in sync
	remotes      map[peer.ID]*remote
	caughtUp     chan struct{} // is signalled when a remote has caught up or failed
	snapshotTime time.Time     // the time of the last snapshot that a copy has confirmed
	latest       time.Time     // no copy has a snapshot later than this
	continuous   bool          // some copy has been connected ever since the snapshot at latest
	dirty        bool          // something has changed since snapshotTime
	sent         int64         // compressed bytes sent by the current update
	backoff      pauseBackoff
	compressor   dirsync.Compressor
}

// volume is an open volume of which this node is the primary.
type volume struct {
	parent   *paths.Parent
	data     *os.Root
	dir      string // the host directory that the volume is bound to, or ""
	timeline ancestry.Timeline
	saved    time.Time // the end of the timeline on the disk; zero unless the last attempt to save it succeeded
	lineage  ancestry.Lineage
}

func (v *volume) close() {
	_ = v.data.Close()
	_ = v.parent.Close()
}

// lockGroup locks the volume group of an update, opens its volumes, and starts to connect to the target nodes.
// The caller must unlock the group.
func (rep *Replicator) lockGroup(ctx context.Context, request Update) (*volumeGroup, error) {
	names := slices.Sorted(slices.Values(request.Volumes))
	if !isValidGroup(names) {
		return nil, fmt.Errorf("volumes %.300q cannot be copied together", names)
	}

	group, err := rep.acquireGroup(ctx, names)
	if err != nil {
		return nil, err
	}
	if err := group.open(ctx); err != nil {
		group.cancel()
		group.unlock()
		return nil, err
	}

	group.setPeers(request)
	return group, nil
}

// acquireGroup waits for the lock of the group with these volumes, and stops the group's idle timer.
func (rep *Replicator) acquireGroup(ctx context.Context, names []string) (*volumeGroup, error) {
	for {
		group, err := rep.groupOf(names)
		if err != nil {
			return nil, err
		}

		select {
		case group.lock <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if group.isActive() {
			group.expire.Stop()
			return group, nil
		}

		// The group was closed during the wait. Release its lock, and retry with a new group.
		<-group.lock
	}
}

// unlock restarts the idle timer and releases the lock of the group.
func (g *volumeGroup) unlock() {
	g.expire.Reset(idleTimeout)
	<-g.lock
}

// isActive reports whether the group can still be used.
func (g *volumeGroup) isActive() bool { return g.ctx.Err() == nil }

// groupOf returns the replication state for exactly this set of volumes. It starts afresh if there is none, or if the
// volumes have moved or failed over since the state was created.
func (rep *Replicator) groupOf(names []string) (*volumeGroup, error) {
	var tenures strings.Builder // changes with each move or failover
	for _, name := range names {
		tenures.WriteString(rep.volumeInfo(name).Tenure + " ")
	}

	rep.mu.Lock()
	defer rep.mu.Unlock()
	if rep.closed {
		return nil, errClosed
	}

	key := strings.Join(names, " ")
	existing := rep.groups[key]
	if existing != nil && existing.isActive() && existing.tenures == tenures.String() {
		return existing, nil
	}

	// Close overlapping groups. If one were used again, its history would lack snapshots, or claim those of
	// another primary.
	for _, other := range rep.groups {
		if other.hasAnyVolume(names) {
			other.cancel()
		}
	}
	return rep.addGroup(key, names, tenures.String()), nil
}

func (g *volumeGroup) hasAnyVolume(names []string) bool {
	for _, name := range g.names {
		if slices.Contains(names, name) {
			return true
		}
	}
	return false
}

// addGroup registers a set of volumes that are replicated together. The group is removed when it is cancelled or idle. The
// tenures string is kept to detect a change of primary. The caller must hold rep.mu.
func (rep *Replicator) addGroup(key string, names []string, tenures string) *volumeGroup {
	group := &volumeGroup{
		Replicator: rep,
		names:      names,
		tenures:    tenures,
		lock:       make(chan struct{}, 1),
		remotes:    map[peer.ID]*remote{},
		caughtUp:   make(chan struct{}, 1),
	}
	group.ctx, group.cancel = context.WithCancel(context.Background())
	group.expire = time.AfterFunc(idleTimeout, group.cancel)

	rep.open.Add(1)
	context.AfterFunc(group.ctx, func() {
		defer rep.open.Done()
		rep.removeGroup(key, group)
	})
	rep.groups[key] = group
	return group
}

// removeGroup unregisters a group, and closes it as soon as no update holds its lock.
func (rep *Replicator) removeGroup(key string, group *volumeGroup) {
	rep.mu.Lock()
	if rep.groups[key] == group { // a newer group may have taken the key
		delete(rep.groups, key)
	}
	rep.mu.Unlock()

	group.lock <- struct{}{}
	group.close()
	<-group.lock
}

func (g *volumeGroup) close() {
	for _, node := range g.remotes {
		node.close()
	}
	for _, volume := range g.volumes {
		volume.close()
	}
	g.volumes = nil
	g.sources = nil
}

// open opens the group's volumes. If they are open already, it checks that their data directories have not been replaced.
func (g *volumeGroup) open(ctx context.Context) error {
	for i, name := range g.names {
		files, err := g.cfg.Engine.VolumeFiles(ctx, name)
		if err != nil {
			return fmt.Errorf("volume %s: %w", name, err)
		}

		alreadyOpen := i < len(g.volumes)
		if alreadyOpen {
			if err := g.volumes[i].checkSameDir(name, files.Dir); err != nil {
				return err
			}
			continue
		}

		volume, err := g.openVolume(ctx, name, files)
		if err != nil {
			return err
		}
		g.volumes = append(g.volumes, volume)

		// Even if the clock is behind after a restart, new snapshots must not appear older than that of an unreachable copy. A mark far
		// beyond the timeline is only the time at which the file was written.
		saved, marked := volume.timeline.Last(), toSnapshotTime(ancestry.MarkedUpdate(volume.parent))
		g.advanceLatest(saved)
		if marked.Sub(saved) < idleSaveInterval {
			g.advanceLatest(marked)
		}
	}
	return nil
}

// advanceLatest records that a copy may have a snapshot with the given time.
func (g *volumeGroup) advanceLatest(snapshotTime time.Time) {
	if snapshotTime.After(g.latest) {
		g.latest = snapshotTime
	}
}

// checkSameDir fails if dir is no longer the data directory that was opened for the volume.
func (v *volume) checkSameDir(name, dir string) error {
	current, err := os.Stat(dir)
	if err != nil {
		return err
	}

	opened, err := v.data.Stat(".")
	if err != nil || !os.SameFile(opened, current) {
		return fmt.Errorf("the directory of volume %s was replaced; the volume will be copied again", name)
	}
	return nil
}

// openVolume opens a volume of which this node is the primary. The caller must close it.
func (rep *Replicator) openVolume(ctx context.Context, name string, files runtime.VolumeFiles) (*volume, error) {
	parent, err := paths.Open(files.Dir)
	if err != nil {
		return nil, err
	}
	data, err := parent.OpenRoot(parent.Data)
	if err != nil {
		_ = parent.Close()
		return nil, err
	}

	opened := &volume{parent: parent, data: data, dir: files.BoundDir()}
	if err := opened.loadAncestry(); err != nil {
		opened.close()
		return nil, err
	}

	// A copy may be left over from before this node became the primary.
	if err := rep.removeCopy(ctx, name, parent); err != nil {
		opened.close()
		return nil, err
	}
	return opened, nil
}

// loadAncestry reads the timeline and the lineage of the volume from the disk.
func (v *volume) loadAncestry() error {
	var err error
	v.timeline, err = ancestry.LoadTimeline(v.parent)
	if err != nil {
		return err
	}
	v.lineage, err = ancestry.LoadLineage(v.parent)
	return err
}

// setPeers disconnects from the nodes that are no longer targets of the update, and starts to connect to new ones.
func (g *volumeGroup) setPeers(request Update) {
	for id, node := range g.remotes {
		if !slices.Contains(request.To, id) {
			node.close()
			delete(g.remotes, id)
		}
	}

	for _, id := range request.To {
		if g.remotes[id] == nil {
			g.remotes[id] = g.connect(id, request)
		}
	}
}

// reconnect replaces the broken connections to nodes whose copies had been up to date. It reports whether it replaced
// any.
func (g *volumeGroup) reconnect(request Update) bool {
	reconnected := false
	for id, node := range g.remotes {
		if node.hasFailed() && node.wasInSync() {
			node.close()
			g.remotes[id] = g.connect(id, request)
			reconnected = true
		}
	}
	if !reconnected {
		return false
	}

	if len(g.inSync()) == 0 {
		g.sources = nil // no node uses the shared sources any more
	}
	return true
}

// dropFailed closes and forgets the remotes that have failed, so that the next update connects to them again.
func (g *volumeGroup) dropFailed() {
	for id, node := range g.remotes {
		if node.hasFailed() {
			node.close()
			delete(g.remotes, id)
		}
	}
}
