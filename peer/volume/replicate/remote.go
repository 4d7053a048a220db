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
	mostRounds = 6
)

// remote is a node that has copies, or gets them. Until it is near, a goroutine has it for itself.
type remote struct {
	near   chan struct{}          // closed when little is missing, or after an error
	detail atomic.Pointer[string] // how far it is until then
	cancel context.CancelFunc
	now    func() time.Time // this node's wall clock

	line    *stream.Line
	packer  dirsync.Packer
	made    []int64                // what its engine has noted with each volume
	shows   time.Time              // which moment its copies showed when it was connected
	sources []*dirsync.Source      // nil once it has joined those of the load
	ids     []*dirsync.Translation // for each volume, from the IDs of its files to those of the copy
	version int
	clock   clock
	named   bool  // its copies have the names that the sources of the load had at the last moment
	err     error // why its copies are not kept up to date any more
}

// begin connects to a node, and brings its copies close in the background.
func (l *load) begin(to peer.ID, u Update) *remote {
	r := &remote{now: l.now, near: make(chan struct{})}
	ctx, cancel := context.WithCancel(l.ctx)
	r.cancel = cancel
	first := message{Volumes: l.names, Jobs: u.Jobs, Version: version}
	for _, v := range l.volumes {
		first.Dirs, first.Timelines = append(first.Dirs, v.dir), append(first.Timelines, v.timeline)
	}
	volumes := l.volumes
	r.tell("it is asked for a copy")
	go func() {
		r.err = r.bring(ctx, l.cfg, to, first, volumes)
		close(r.near)
		select {
		case l.arrived <- struct{}{}:
		default:
		}
	}()
	return r
}

func (r *remote) tell(detail string) { r.detail.Store(&detail) }

func (r *remote) isNear() bool {
	select {
	case <-r.near:
		return true
	default:
		return false
	}
}

// why says why the copies there are not up to date, or nil.
func (r *remote) why() error {
	if !r.isNear() || r.err == nil && r.sources != nil {
		return fmt.Errorf("its first copy is on its way: %s", *r.detail.Load())
	}
	return r.err
}

// close ends the connection, and what goes on in the background.
func (r *remote) close() {
	r.cancel()
	<-r.near
}

// bring sends what a node lacks, until that is little.
func (r *remote) bring(ctx context.Context, cfg Config, to peer.ID, first message, volumes []*volume) (err error) {
	if r.line, err = stream.Open(ctx, cfg.Links, to, copiesProtocol); err != nil {
		return err
	}
	context.AfterFunc(ctx, r.line.Close)
	has, err := r.ask(ctx, first)
	if err != nil {
		return err
	}
	if len(has.Has) != len(volumes) || len(has.Made) != len(volumes) || has.Version > 0 && len(has.Names) != len(volumes) {
		return fmt.Errorf("it has answered for %d volumes of %d", len(has.Has), len(volumes))
	}
	r.made, r.shows = has.Made, time.Unix(0, has.At)
	if has.Version == 0 && has.At > 0 && slices.ContainsFunc(first.Timelines, func(t timeline.Timeline) bool { return !t.Has(r.shows) }) {
		return fmt.Errorf("%w, and it runs an earlier release, which would replace them: upgrade it", ErrNewer)
	}
	empty := !slices.ContainsFunc(has.Has, func(s dirsync.State) bool { return sizeOf(s) > 0 })
	for i, v := range volumes {
		s := dirsync.NewStoreSource(v.data, has.Has[i])
		s.Gentle = true
		s.Progress = r.progress(ctx, first.Volumes[i], has.Free, empty)
		var names map[string]dirsync.Entry // without them, files are matched by their IDs
		if r.version = has.Version; r.version > 0 {
			names = has.Names[i]
		}
		r.sources, r.ids = append(r.sources, s), append(r.ids, s.Match(names))
	}
	for range mostRounds {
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
		if now.Read == 0 && now.Room-now.Had > free {
			err := fmt.Errorf("its disk has only %s free, and volume %s needs %s", api.Bytes(free), name, api.Bytes(now.Room))
			if empty {
				err = fmt.Errorf("%w: %w", ErrRefused, err)
			}
			return err
		}
		r.tell(fmt.Sprintf("%d%% of the %s of %s", min(99, 100*now.Read/max(1, now.Room)), api.Bytes(now.Room), name))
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
		return r.line.Send(message{Volume: volume, Step: r.ids[volume].Step(r.packer.Pack(s))})
	}
}

func (r *remote) ask(ctx context.Context, m message) (has reply, err error) {
	err = r.line.Ask(ctx, m, &has)
	for err == nil && has.Busy {
		has = reply{}
		err = r.line.Next(ctx, &has)
	}
	if err != nil {
		return has, err
	}
	if has.Clock != 0 {
		r.clock = clock{time.Unix(0, has.Clock), time.Now(), r.now()}
	}
	return has, has.err()
}
