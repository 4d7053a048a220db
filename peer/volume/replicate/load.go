package replicate

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/timeline"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/runtime"
)

// idleTimeout is how long the connections of a load stay after its last update.
const idleTimeout = 3 * time.Hour

// volumeGroup is what this node knows of the volumes of a load, of which others have copies.
type volumeGroup struct {
	*Copies
	names   []string // of the volumes, sorted
	tenures string   // of this node as their home
	lock    chan struct{}
	ctx     context.Context // ends when the load is given up
	cancel  context.CancelFunc
	expire  *time.Timer // calls cancel; stopped while somebody has the turn

	// Whoever has put something into turn may use all below.
	volumes      []*volume
	sources      []*dirsync.Source // of the copies that are up to date, one for each volume; nil if there are none
	remotes      map[peer.ID]*remote
	caughtUp     chan struct{} // gets something when a remote is near
	snapshotTime time.Time     // the moment that the copies show
	latest       time.Time     // no copy shows a later one
	continuous   bool          // some copy has been connected since that
	dirty        bool          // something has changed since
	sent         int64         // bytes, by this update
	backoff      pauseBackoff
	compressor   dirsync.Compressor
}

// volume is the original of a volume.
type volume struct {
	parent   *paths.Parent
	data     *os.Root
	dir      string // of the node, if the volume stands for that
	timeline timeline.Timeline
}

func (v *volume) close() { _, _ = v.data.Close(), v.parent.Close() }

// lockGroup waits until nobody else uses the load, and sees to it that it has the nodes that are wanted. The caller must call end.
func (c *Copies) lockGroup(ctx context.Context, u Update) (l *volumeGroup, end func(), err error) {
	names := slices.Sorted(slices.Values(u.Volumes))
	if !isValidGroup(names) {
		return nil, nil, fmt.Errorf("%.300q cannot be copied together", names)
	}
	for {
		if l, err = c.groupOf(names); err != nil {
			return nil, nil, err
		}
		select {
		case l.lock <- struct{}{}:
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		}
		if l.ctx.Err() == nil {
			break
		}
		<-l.lock // it was given up meanwhile
	}
	l.expire.Stop()
	end = func() {
		l.expire.Reset(idleTimeout)
		<-l.lock
	}
	if err = l.open(ctx); err != nil {
		l.cancel()
		end()
		return nil, nil, err
	}
	l.setPeers(u)
	return l, end, nil
}

// groupOf returns the load with these volumes, and a new one if there is none or they have had another home since. That ends the other
// loads with one of the volumes. If such a load were used again, its timeline would lack moments, or claim those of another home.
func (c *Copies) groupOf(names []string) (*volumeGroup, error) {
	key, tenures := strings.Join(names, " "), ""
	for _, name := range names {
		tenures += c.known(name).Tenure + " "
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, errClosed
	}
	if l := c.groups[key]; l != nil && l.ctx.Err() == nil && l.tenures == tenures {
		return l, nil
	}
	for _, other := range c.groups {
		if slices.ContainsFunc(other.names, func(name string) bool { return slices.Contains(names, name) }) {
			other.cancel()
		}
	}
	l := &volumeGroup{Copies: c, names: names, tenures: tenures, lock: make(chan struct{}, 1), remotes: map[peer.ID]*remote{}, caughtUp: make(chan struct{}, 1)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.expire = time.AfterFunc(idleTimeout, l.cancel)
	c.open.Add(1)
	context.AfterFunc(l.ctx, func() {
		defer c.open.Done()
		c.mu.Lock()
		if c.groups[key] == l {
			delete(c.groups, key)
		}
		c.mu.Unlock()
		l.lock <- struct{}{}
		l.close()
		<-l.lock
	})
	c.groups[key] = l
	return l, nil
}

func (l *volumeGroup) close() {
	for _, r := range l.remotes {
		r.close()
	}
	for _, v := range l.volumes {
		v.close()
	}
	l.volumes, l.sources = nil, nil
}

// open opens the volumes, or looks whether they are still the same.
func (l *volumeGroup) open(ctx context.Context) error {
	for i, name := range l.names {
		files, err := l.cfg.Engine.VolumeFiles(ctx, name)
		if err != nil {
			return fmt.Errorf("volume %s: %w", name, err)
		}
		if i == len(l.volumes) {
			v, err := l.openVolume(ctx, name, files)
			if err != nil {
				return err
			}
			if last := v.timeline.Last(); last.After(l.latest) {
				l.latest = last
			}
			l.volumes = append(l.volumes, v)
			continue
		}
		now, err := os.Stat(files.Dir)
		if err != nil {
			return err
		}
		if before, err := l.volumes[i].data.Stat("."); err != nil || !os.SameFile(before, now) {
			return fmt.Errorf("volume %s has been replaced since its last copy, and is copied anew", name)
		}
	}
	return nil
}

func (c *Copies) openVolume(ctx context.Context, name string, files runtime.VolumeFiles) (*volume, error) {
	p, err := paths.Open(files.Dir)
	if err != nil {
		return nil, err
	}
	data, err := p.OpenRoot(p.Data)
	if err != nil {
		_ = p.Close()
		return nil, err
	}
	v := &volume{parent: p, data: data, dir: files.Stands()}
	if v.timeline, err = timeline.Load(p); err == nil {
		err = c.removeReplica(ctx, name, p) // from the time when this node had one
	}
	if err != nil {
		v.close()
		return nil, err
	}
	return v, nil
}

// setPeers begins with new nodes, and ends with those that are not to have copies any more.
func (l *volumeGroup) setPeers(u Update) {
	for id, r := range l.remotes {
		if !slices.Contains(u.To, id) {
			r.close()
			delete(l.remotes, id)
		}
	}
	for _, id := range u.To {
		if l.remotes[id] == nil {
			l.remotes[id] = l.connect(id, u)
		}
	}
}

// reconnect begins anew with the nodes to which the connection broke. It reports whether these were all that had copies.
func (l *volumeGroup) reconnect(u Update) bool {
	some := false
	for id, r := range l.remotes {
		if r.isCaughtUp() && r.err != nil && r.sources == nil && r.made != nil {
			r.close()
			l.remotes[id], some = l.connect(id, u), true
		}
	}
	if !some || len(l.inSync()) > 0 {
		return false
	}
	l.sources = nil
	return true
}

// dropFailed forgets the nodes that the next update has to connect to again.
func (l *volumeGroup) dropFailed() {
	for id, r := range l.remotes {
		if r.isCaughtUp() && r.err != nil {
			r.close()
			delete(l.remotes, id)
		}
	}
}
