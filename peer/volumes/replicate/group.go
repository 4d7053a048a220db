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
	tenures string   // the Known.Tenure of each volume when the group was created, joined
	lock    chan struct{}
	ctx     context.Context // ends when the group is closed
	cancel  context.CancelFunc
	expire  *time.Timer // calls cancel after idleTimeout; stopped while lock is held

	// The fields below belong to whoever holds lock, by having sent to it.
	volumes      []*volume
	sources      []*dirsync.Source // for each volume, the source that all replicas in sync share; nil if none is in sync
	remotes      map[peer.ID]*remote
	caughtUp     chan struct{} // is signalled when a remote has caught up or failed
	snapshotTime time.Time     // the time of the last snapshot that a replica has confirmed
	latest       time.Time     // no replica has a snapshot later than this
	continuous   bool          // some replica has been connected ever since the snapshot at latest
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
	lineage  ancestry.Lineage
}

func (v *volume) close() { _, _ = v.data.Close(), v.parent.Close() }

// lockGroup locks the volume group of an update, opens its volumes, and starts to connect to the nodes in u.To. The caller must call end
// to unlock the group.
func (rep *Replicator) lockGroup(ctx context.Context, u Update) (g *volumeGroup, end func(), err error) {
	names := slices.Sorted(slices.Values(u.Volumes))
	if !isValidGroup(names) {
		return nil, nil, fmt.Errorf("%.300q cannot be copied together", names)
	}
	for {
		g, err = rep.groupOf(names)
		if err != nil {
			return nil, nil, err
		}
		select {
		case g.lock <- struct{}{}:
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		}
		if g.ctx.Err() == nil {
			break
		}
		<-g.lock // the group was closed while this call waited
	}
	g.expire.Stop()
	end = func() {
		g.expire.Reset(idleTimeout)
		<-g.lock
	}
	if err = g.open(ctx); err != nil {
		g.cancel()
		end()
		return nil, nil, err
	}
	g.setPeers(u)
	return g, end, nil
}

// groupOf returns the group with exactly these volumes. It creates one if there is none, or if the volumes have had another primary
// since. That closes all other groups with one of the volumes: if such a group were used again, its timeline would lack snapshots, or
// claim those of another primary.
func (rep *Replicator) groupOf(names []string) (*volumeGroup, error) {
	key, tenures := strings.Join(names, " "), ""
	for _, name := range names {
		tenures += rep.known(name).Tenure + " "
	}
	rep.mu.Lock()
	defer rep.mu.Unlock()
	if rep.closed {
		return nil, errClosed
	}
	if g := rep.groups[key]; g != nil && g.ctx.Err() == nil && g.tenures == tenures {
		return g, nil
	}
	for _, other := range rep.groups {
		if slices.ContainsFunc(other.names, func(name string) bool { return slices.Contains(names, name) }) {
			other.cancel()
		}
	}
	g := &volumeGroup{
		Replicator: rep, names: names, tenures: tenures,
		lock: make(chan struct{}, 1), remotes: map[peer.ID]*remote{}, caughtUp: make(chan struct{}, 1),
	}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	g.expire = time.AfterFunc(idleTimeout, g.cancel)
	rep.open.Add(1)
	context.AfterFunc(g.ctx, func() {
		defer rep.open.Done()
		rep.mu.Lock()
		if rep.groups[key] == g {
			delete(rep.groups, key)
		}
		rep.mu.Unlock()
		g.lock <- struct{}{}
		g.close()
		<-g.lock
	})
	rep.groups[key] = g
	return g, nil
}

func (g *volumeGroup) close() {
	for _, r := range g.remotes {
		r.close()
	}
	for _, v := range g.volumes {
		v.close()
	}
	g.volumes, g.sources = nil, nil
}

// open opens the group's volumes. If they are open already, it checks that their data directories have not been replaced.
func (g *volumeGroup) open(ctx context.Context) error {
	for i, name := range g.names {
		files, err := g.cfg.Engine.VolumeFiles(ctx, name)
		if err != nil {
			return fmt.Errorf("volume %s: %w", name, err)
		}
		if i == len(g.volumes) {
			v, err := g.openVolume(ctx, name, files)
			if err != nil {
				return err
			}
			if last := v.timeline.Last(); last.After(g.latest) {
				g.latest = last
			}
			g.volumes = append(g.volumes, v)
			continue
		}
		now, err := os.Stat(files.Dir)
		if err != nil {
			return err
		}
		if before, err := g.volumes[i].data.Stat("."); err != nil || !os.SameFile(before, now) {
			return fmt.Errorf("volume %s was replaced since it was last copied and will be copied again", name)
		}
	}
	return nil
}

func (rep *Replicator) openVolume(ctx context.Context, name string, files runtime.VolumeFiles) (*volume, error) {
	p, err := paths.Open(files.Dir)
	if err != nil {
		return nil, err
	}
	data, err := p.OpenRoot(p.Data)
	if err != nil {
		_ = p.Close()
		return nil, err
	}
	v := &volume{parent: p, data: data, dir: files.BoundDir()}
	v.timeline, err = ancestry.LoadTimeline(p)
	if err == nil {
		v.lineage, err = ancestry.LoadLineage(p)
	}
	if err == nil {
		err = rep.removeReplica(ctx, name, p) // left over from when this node held a replica
	}
	if err != nil {
		v.close()
		return nil, err
	}
	return v, nil
}

// setPeers starts to connect to the nodes in u.To that are new, and disconnects from those that are no longer in it.
func (g *volumeGroup) setPeers(u Update) {
	for id, r := range g.remotes {
		if !slices.Contains(u.To, id) {
			r.close()
			delete(g.remotes, id)
		}
	}
	for _, id := range u.To {
		if g.remotes[id] == nil {
			g.remotes[id] = g.connect(id, u)
		}
	}
}

// reconnect connects again to the nodes that were in sync and whose connection broke. It reports whether there were such nodes.
func (g *volumeGroup) reconnect(u Update) bool {
	some := false
	for id, r := range g.remotes {
		if r.isCaughtUp() && r.err != nil && r.sources == nil && r.made != nil {
			r.close()
			g.remotes[id], some = g.connect(id, u), true
		}
	}
	if some && len(g.inSync()) == 0 {
		g.sources = nil
	}
	return some
}

// dropFailed closes and forgets the remotes that have failed, so that the next update connects to them again.
func (g *volumeGroup) dropFailed() {
	for id, r := range g.remotes {
		if r.isCaughtUp() && r.err != nil {
			r.close()
			delete(g.remotes, id)
		}
	}
}
