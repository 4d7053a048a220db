package replicate

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/stream"
)

// Catching up repeats rounds until one takes less than shortRound, at most maxRounds times. The next update sends the rest.
const (
	shortRound = time.Second
	maxRounds  = 6
)

// remote is the primary's state for one node that has or gets replicas of a volume group. It first catches up in a goroutine, which owns
// the remote until it closes caughtUp. The next update then merges its sources into those of the group, and it is in sync.
type remote struct {
	caughtUp chan struct{}          // closed when little is left to send, or after an error
	detail   atomic.Pointer[string] // the progress of catching up, for users
	cancel   context.CancelFunc
	now      func() time.Time // this node's wall clock
	began    time.Time        // when this node began to connect

	client       *stream.Client
	compressor   dirsync.Compressor
	made         []int64           // for each volume, the incarnation with which the node's engine has labelled it
	snapshotTime time.Time         // the snapshot time of the node's replicas when it connected
	sources      []*dirsync.Source // its own sources while it catches up; nil once it is in sync
	ids          []*dirsync.IDMap  // for each volume, maps the primary's file IDs to those of the replica
	version      int
	clock        clockSample
	hasNames     bool  // its replicas have the entries of the last snapshot, so that changes are enough
	err          error // why its replicas are no longer updated
}

// connect returns a remote for a node, and starts a goroutine that connects to it and lets its replicas catch up.
func (g *volumeGroup) connect(to peer.ID, u Update) *remote {
	r := &remote{now: g.now, began: time.Now(), caughtUp: make(chan struct{})}
	ctx, cancel := context.WithCancel(g.ctx)
	r.cancel = cancel
	first := message{Volumes: g.names, Jobs: u.Jobs, Version: version}
	for _, v := range g.volumes {
		first.Dirs, first.Timelines = append(first.Dirs, v.dir), append(first.Timelines, v.timeline)
		first.Lineages = append(first.Lineages, v.lineage)
	}
	volumes := g.volumes
	r.setDetail("comparing files")
	go func() {
		r.err = r.catchUp(ctx, g.cfg, to, first, volumes)
		close(r.caughtUp)
		select {
		case g.caughtUp <- struct{}{}:
		default:
		}
	}()
	return r
}

func (r *remote) setDetail(detail string) { r.detail.Store(&detail) }

func (r *remote) isCaughtUp() bool {
	select {
	case <-r.caughtUp:
		return true
	default:
		return false
	}
}

// awaitsMerge reports whether the node has caught up, and is not in sync yet.
func (r *remote) awaitsMerge() bool { return r.isCaughtUp() && r.err == nil && r.sources != nil }

// staleReason returns why the node's replicas are not current, or nil if they are in sync.
func (r *remote) staleReason() error {
	if !r.isCaughtUp() || r.awaitsMerge() {
		return fmt.Errorf("the node is catching up (%s)", *r.detail.Load())
	}
	return r.err
}

// close closes the connection, and waits for the goroutine that is catching up.
func (r *remote) close() {
	r.cancel()
	<-r.caughtUp
}

// catchUp opens the stream, sends the first message, and then sends what the replicas lack until little is left.
func (r *remote) catchUp(ctx context.Context, cfg Config, to peer.ID, first message, volumes []*volume) (err error) {
	r.client, err = stream.Open(ctx, cfg.Tunnel, to, replicateProtocol)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, r.client.Close)
	has, err := r.call(ctx, first)
	if err != nil {
		return err
	}
	if len(has.Has) != len(volumes) || len(has.Made) != len(volumes) || has.Version > 0 && len(has.Names) != len(volumes) {
		return fmt.Errorf("the node responded for %d of %d volumes", len(has.Has), len(volumes))
	}
	r.made, r.snapshotTime = has.Made, time.Unix(0, has.At)
	if has.Version == 0 && has.At > 0 &&
		slices.ContainsFunc(first.Timelines, func(t ancestry.Timeline) bool { return !t.Has(r.snapshotTime) }) {
		return fmt.Errorf("%w, and its node runs an older version of orch that would overwrite this data: upgrade the node", ErrNewer)
	}
	empty := !slices.ContainsFunc(has.Has, func(s dirsync.State) bool { return sizeOf(s) > 0 })
	for i, v := range volumes {
		s := dirsync.NewStoreSource(v.data, has.Has[i])
		s.Throttled = true
		s.Progress = r.progress(ctx, first.Volumes[i], has.Free, empty)
		var names map[string]dirsync.Entry // nil for protocol version 0: files are then matched by their IDs
		r.version = has.Version
		if r.version > 0 {
			names = has.Names[i]
		}
		r.sources, r.ids = append(r.sources, s), append(r.ids, s.Match(names))
	}
	for range maxRounds {
		began := time.Now()
		if err := r.round(); err != nil {
			return err
		}
		if time.Since(began) < shortRound {
			break
		}
	}
	for _, s := range r.sources {
		s.Progress = nil
	}
	return nil
}

// progress returns the Progress function for catching up one volume. It updates r.detail, and ends the round if the node's free bytes are
// too few. empty says that the node has no data of any volume of the group; the error is an ErrRefused then.
func (r *remote) progress(ctx context.Context, name string, free int64, empty bool) func(dirsync.Round) error {
	return func(now dirsync.Round) error {
		if now.Read == 0 && now.Allocated-now.Present > free {
			err := fmt.Errorf("the target disk has only %s free, but volume %s needs %s", api.Bytes(free), name, api.Bytes(now.Allocated))
			if empty {
				err = fmt.Errorf("%w: %w", ErrRefused, err)
			}
			return err
		}
		r.setDetail(fmt.Sprintf("%d%% of %s in %s", min(99, 100*now.Read/max(1, now.Allocated)), api.Bytes(now.Allocated), name))
		return ctx.Err()
	}
}

func sizeOf(s dirsync.State) (n int64) {
	for _, e := range s.Entries {
		n += e.Size
	}
	return n
}

// round runs one sync round for this node alone, with the remote's own sources.
func (r *remote) round() error {
	for i, s := range r.sources {
		if _, err := s.Round(false, r.send(i)); err != nil {
			return err
		}
	}
	return nil
}

// send returns a function that compresses a step of the volume with that index, and sends it to this node.
func (r *remote) send(volume int) func(dirsync.Step) error {
	return func(s dirsync.Step) error {
		return r.client.Send(message{Volume: volume, Step: r.ids[volume].Step(r.compressor.Compress(s))})
	}
}

func (r *remote) call(ctx context.Context, m message) (has reply, err error) {
	err = r.client.Call(ctx, m, &has)
	for err == nil && has.Busy {
		has = reply{}
		err = r.client.Receive(ctx, &has)
	}
	if err != nil {
		return has, err
	}
	if has.Clock != 0 {
		r.clock = clockSample{time.Unix(0, has.Clock), time.Now(), r.now()}
	}
	return has, has.err()
}
