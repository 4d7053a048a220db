package replicate

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/peer/volume/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volume/internal/stream"
	"github.com/exitae337/orchestergo/peer/volume/paths"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

const replicaDir = paths.ReplicaDir

// serve keeps copies of the volumes of a load, as the other node says.
func (c *Copies) serve(ctx context.Context, s *p2p.Stream) error {
	home, ok := c.cfg.Links.NodeOf(s)
	if !ok {
		return errors.New("volumes are only taken from a node that sends them on a data connection")
	}
	in, out := stream.NewDecoder(s.Stream), gob.NewEncoder(s.Stream)
	var first message
	if err := in.Decode(&first); err != nil {
		return err
	}
	if !isValidGroup(first.Volumes) || len(first.Dirs) != len(first.Volumes) {
		return out.Encode(reply{Error: "these volumes cannot be copied together"})
	}
	ctx, end := c.lockVolumes(ctx, first.Volumes)
	defer end()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	answer := startKeepalive(out)
	r, has, err := c.receive(ctx, first, home)
	answer()
	if err != nil {
		return out.Encode(reply{Error: err.Error(), Refused: errors.Is(err, errForeign), Newer: errors.Is(err, ErrNewer)})
	}
	defer closeAll(r)
	has.Clock = c.now().UnixNano()
	if err := out.Encode(has); err != nil {
		return err
	}
	f := &follower{c, first, map[string]string{}, map[string]string{}}
	return c.receiveDeltas(r, in, out, func(m message) error {
		for _, name := range first.Volumes {
			if _, err := c.accepts(name, home); err != nil {
				return err
			}
		}
		if err := f.checkPromotable(); err != nil {
			return err
		}
		if err := prepare(r, m); err != nil {
			return err
		}
		return f.recordFollowing(ctx, time.Unix(0, m.At))
	})
}

// keepaliveInterval is how often a node says that it is still at work.
var keepaliveInterval = stream.IdleTimeout / 20

// startKeepalive says so until the returned function is called.
func startKeepalive(out *gob.Encoder) (end func()) {
	over, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		ticks := time.NewTicker(keepaliveInterval)
		defer ticks.Stop()
		for {
			select {
			case <-over:
				return
			case <-ticks.C:
				_ = out.Encode(reply{Busy: true}) // the answer fails, too
			}
		}
	}()
	return func() { close(over); <-ended }
}

// accepts returns the life of a volume of which this node is to have a copy.
func (c *Copies) accepts(name string, home peer.ID) (life int64, err error) {
	life, ok := c.cfg.Takes(name, home)
	if !ok {
		return 0, fmt.Errorf("it is not to have a copy of volume %s from there, as far as it knows", name)
	}
	return life, nil
}

// lockVolumes takes the turns of several volumes.
func (c *Copies) lockVolumes(ctx context.Context, volumes []string) (own context.Context, end func()) {
	var ends []func()
	for _, name := range volumes {
		ctx, end = c.cfg.Turns.Acquire(ctx, name)
		ends = append(ends, end)
	}
	return ctx, func() {
		for _, end := range ends {
			end()
		}
	}
}

func closeAll(all []*snapshot.Store) {
	for _, s := range all {
		_ = s.Close()
	}
}

// receive prepares to keep copies of volumes, and says what they have.
func (c *Copies) receive(ctx context.Context, m message, home peer.ID) (all []*snapshot.Store, has reply, err error) {
	for _, job := range m.Jobs {
		if err := c.cfg.Prepare(ctx, job); err != nil {
			return nil, has, err
		}
	}
	defer func() {
		if err != nil {
			closeAll(all)
		}
	}()
	for i, name := range m.Volumes {
		p, made, err := c.prepareVolume(ctx, api.NamedVolume(name, m.Dirs[i]), home)
		if err != nil {
			return all, has, err
		}
		has.Made, has.Free = append(has.Made, made), dirsync.FreeBytes(p.Root)
		s, err := openStore(p, ctx.Err)
		_ = p.Close()
		if err != nil {
			return all, has, err
		}
		s.Notify = c.historyNotifier(name)
		all = append(all, s)
	}
	if err := c.commitOrAbort(all); err != nil {
		return all, has, err
	}
	if err := c.admit(ctx, m, home, all); err != nil {
		return all, has, err
	}
	for _, s := range all {
		if err := has.describe(s, m.Version); err != nil {
			return all, has, err
		}
	}
	at, err := snapshot.TimeOfStores(all) // only now: a store whose index has turned out to be damaged shows no moment
	if err == nil && !at.IsZero() {
		has.At = at.UnixNano()
	}
	return all, has, err
}

// describe adds what a copy has to the reply to the first message, in a form that a home of that version knows.
func (r *reply) describe(s *snapshot.Store, home int) error {
	state, err := s.SparseState()
	if err != nil {
		return err
	}
	if home == 0 {
		r.Has = append(r.Has, state.Dense())
		return nil
	}
	names, err := s.Names()
	r.Version, r.Has, r.Names = version, append(r.Has, state), append(r.Names, names)
	return err
}

func openStore(p *paths.Parent, alive func() error) (*snapshot.Store, error) {
	dir := p.Sibling(replicaDir)
	if err := p.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	root, err := p.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	s, err := snapshot.Open(root, alive)
	if err != nil {
		_ = root.Close()
	}
	return s, err
}

// receiveDeltas carries out what the home sends, until the stream ends. It calls show with each message that has a moment.
func (c *Copies) receiveDeltas(all []*snapshot.Store, in *stream.Decoder, out *gob.Encoder, show func(message) error) error {
	var fault error // the other node reads it when it has sent all
	var data []byte // is used again
	ahead := nameBatches{}
	for {
		m := message{Step: dirsync.Step{Data: data[:0]}}
		if err := in.Decode(&m); err != nil {
			return err
		}
		data = m.Step.Data
		named := 0
		switch {
		case m.Volume < 0 || m.Volume >= len(all) || m.Names != nil && len(m.Names) != len(all) || m.Changes != nil && len(m.Changes) != len(all):
			return errors.New("a message names a volume that there is not")
		case m.Part != nil:
			ahead.add(m.Volume, m.Part)
			continue
		case m.At == 0:
			if fault == nil {
				fault = all[m.Volume].Add(m.Step)
			}
			continue
		case fault == nil:
			answer := startKeepalive(out) // the history may take long
			named = ahead.complete(m.Names)
			fault, m.Names = show(m), nil
			answer()
		}
		r := reply{Clock: c.now().UnixNano()}
		if fault != nil {
			r.Error = fault.Error()
		}
		if err := out.Encode(r); err != nil || fault != nil {
			return err
		}
		if err := c.commitOrAbort(all); err != nil { // after the answer, since all is on the disk
			return err
		}
		releaseMemory(named)
	}
}

// commitOrAbort is store.Settle, while nobody makes a view.
func (c *Copies) commitOrAbort(all []*snapshot.Store) error {
	c.changing.RLock()
	defer c.changing.RUnlock()
	return snapshot.CommitOrAbort(all)
}

// prepare notes the moment that the copies show now. When it returns, the differences are on the disk.
func prepare(all []*snapshot.Store, m message) error {
	at := time.Unix(0, m.At).UTC()
	for i, s := range all {
		var err error
		switch {
		case m.Names != nil:
			err = s.Prepare(at, m.Names[i])
		case m.Changes != nil:
			err = s.PrepareChange(at, m.Changes[i])
		default:
			err = s.MarkUnchanged(at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// roots opens the directories with the copies of volumes. It returns none if one of them has no copy, or is in use.
func (c *Copies) roots(ctx context.Context, volumes []string) (roots []*os.Root, err error) {
	for _, name := range volumes {
		root, err := c.root(ctx, name)
		if root == nil || err != nil {
			closeRoots(roots)
			return nil, err
		}
		roots = append(roots, root)
	}
	return roots, nil
}

func closeRoots(roots []*os.Root) {
	for _, r := range roots {
		_ = r.Close()
	}
}

func (c *Copies) root(ctx context.Context, name string) (*os.Root, error) {
	files, err := c.cfg.Engine.VolumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoVolume) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	p, err := paths.Open(files.Dir)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	if has, err := p.Content(); err != nil || has == paths.Foreign {
		return nil, err
	}
	root, err := p.OpenRoot(p.Sibling(replicaDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return root, err
}
