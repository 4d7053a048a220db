package replicate

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/stream"
	"github.com/exitae337/orchestergo/peer/volume/internal/timeline"
)

// Rounds go on until one is short, since what has changed meanwhile is found in the next one.
const (
	shortRound = time.Second
	maxRounds  = 6
)

// remote is a node that has copies, or gets them. Until it is near, a goroutine has it for itself.
type remote struct {
	caughtUp chan struct{}          // closed when little is missing, or after an error
	detail   atomic.Pointer[string] // how far it is until then
	cancel   context.CancelFunc
	now      func() time.Time // this node's wall clock

	client       *stream.Client
	compressor   dirsync.Compressor
	made         []int64           // what its engine has noted with each volume
	snapshotTime time.Time         // which moment its copies showed when it was connected
	sources      []*dirsync.Source // nil once it has joined those of the load
	ids          []*dirsync.IDMap  // for each volume, from the IDs of its files to those of the copy
	version      int
	clock        clockSample
	hasNames     bool  // its copies have the names that the sources of the load had at the last moment
	err          error // why its copies are not kept up to date any more
}

// connect connects to a node, and brings its copies close in the background.
func (l *volumeGroup) connect(to peer.ID, u Update) *remote {
	r := &remote{now: l.now, caughtUp: make(chan struct{})}
	ctx, cancel := context.WithCancel(l.ctx)
	r.cancel = cancel
	first := message{Volumes: l.names, Jobs: u.Jobs, Version: version}
	for _, v := range l.volumes {
		first.Dirs, first.Timelines = append(first.Dirs, v.dir), append(first.Timelines, v.timeline)
	}
	volumes := l.volumes
	r.setDetail("it is asked for a copy")
	go func() {
		r.err = r.catchUp(ctx, l.cfg, to, first, volumes)
		close(r.caughtUp)
		select {
		case l.caughtUp <- struct{}{}:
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

// staleReason says why the copies there are not up to date, or nil.
func (r *remote) staleReason() error {
	if !r.isCaughtUp() || r.err == nil && r.sources != nil {
		return fmt.Errorf("its first copy is on its way: %s", *r.detail.Load())
	}
	return r.err
}

// close ends the connection, and what goes on in the background.
func (r *remote) close() {
	r.cancel()
	<-r.caughtUp
}

// catchUp sends what a node lacks, until that is little.
func (r *remote) catchUp(ctx context.Context, cfg Config, to peer.ID, first message, volumes []*volume) (err error) {
	if r.client, err = stream.Open(ctx, cfg.Links, to, replicateProtocol); err != nil {
		return err
	}
	context.AfterFunc(ctx, r.client.Close)
	has, err := r.call(ctx, first)
	if err != nil {
		return err
	}
	if len(has.Has) != len(volumes) || len(has.Made) != len(volumes) || has.Version > 0 && len(has.Names) != len(volumes) {
		return fmt.Errorf("it has answered for %d volumes of %d", len(has.Has), len(volumes))
	}
	r.made, r.snapshotTime = has.Made, time.Unix(0, has.At)
	if has.Version == 0 && has.At > 0 && slices.ContainsFunc(first.Timelines, func(t timeline.Timeline) bool { return !t.Has(r.snapshotTime) }) {
		return fmt.Errorf("%w, and it runs an earlier release, which would replace them: upgrade it", ErrNewer)
	}
	empty := !slices.ContainsFunc(has.Has, func(s dirsync.State) bool { return sizeOf(s) > 0 })
	for i, v := range volumes {
		s := dirsync.NewStoreSource(v.data, has.Has[i])
		s.Throttled = true
		s.Progress = r.progress(ctx, first.Volumes[i], has.Free, empty)
		var names map[string]dirsync.Entry // without them, files are matched by their IDs
		if r.version = has.Version; r.version > 0 {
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

// progress returns what is told of each round, and ends it if the disk is too small. Empty says that the node has nothing of any volume.
func (r *remote) progress(ctx context.Context, name string, free int64, empty bool) func(dirsync.Round) error {
	return func(now dirsync.Round) error {
		if now.Read == 0 && now.Allocated-now.Present > free {
			err := fmt.Errorf("its disk has only %s free, and volume %s needs %s", api.Bytes(free), name, api.Bytes(now.Allocated))
			if empty {
				err = fmt.Errorf("%w: %w", ErrRefused, err)
			}
			return err
		}
		r.setDetail(fmt.Sprintf("%d%% of the %s of %s", min(99, 100*now.Read/max(1, now.Allocated)), api.Bytes(now.Allocated), name))
		return ctx.Err()
	}
}

func sizeOf(s dirsync.State) (n int64) {
	for _, e := range s.Entries {
		n += e.Size
	}
	return n
}

// round sends what the copies lack, as far as the sources of this node alone tell.
func (r *remote) round() error {
	for i, s := range r.sources {
		if _, err := s.Round(false, r.send(i)); err != nil {
			return err
		}
	}
	return nil
}

// send returns what sends steps of a volume.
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
