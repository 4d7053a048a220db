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
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/peer/volumes/internal/dirsync"
	"github.com/exitae337/orchestergo/peer/volumes/internal/stream"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

const replicaDir = paths.ReplicaDir

// serve handles the stream on which a primary replicates one volume group to this node.
func (rep *Replicator) serve(ctx context.Context, s *p2p.Stream) error {
	primary, ok := rep.cfg.Tunnel.NodeOf(s)
	if !ok {
		return errors.New("volume transfers require a data connection from a node")
	}
	in := stream.NewDecoder(s.Stream)
	out := gob.NewEncoder(s.Stream)
	var first message
	if err := in.Decode(&first); err != nil {
		return err
	}
	if !isValidGroup(first.Volumes) || len(first.Dirs) != len(first.Volumes) {
		return out.Encode(reply{Error: "these volumes cannot be copied together"})
	}
	ctx, end := rep.lockVolumes(ctx, first.Volumes)
	defer end()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	stopKeepalive := startKeepalive(out)
	r, has, err := rep.receive(ctx, first, primary)
	stopKeepalive()
	if err != nil {
		return out.Encode(reply{Error: err.Error(), Refused: errors.Is(err, errForeign), Newer: errors.Is(err, ErrNewer)})
	}
	defer closeAll(r)
	has.Clock = rep.now().UnixNano()
	if err := out.Encode(has); err != nil {
		return err
	}
	f := &follower{rep, first, map[string]string{}, map[string]string{}}
	return rep.receiveDeltas(r, in, out, func(m message) error {
		for _, name := range first.Volumes {
			if _, err := rep.accepts(name, primary); err != nil {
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

// keepaliveInterval is how often a node that is still working on a request says so.
var keepaliveInterval = stream.IdleTimeout / 20

// startKeepalive sends a reply with Busy every keepaliveInterval, until end is called. The caller must not use out before that.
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
				_ = out.Encode(reply{Busy: true}) // after an error, sending the real reply fails too
			}
		}
	}()
	return func() { close(over); <-ended }
}

// accepts returns the incarnation of a volume if this node should hold a replica of it for that primary, and an error otherwise.
func (rep *Replicator) accepts(name string, primary peer.ID) (incarnation int64, err error) {
	incarnation, ok := rep.cfg.Accepts(name, primary)
	if !ok {
		return 0, fmt.Errorf("the target node does not expect a copy of volume %s from this sender", name)
	}
	return incarnation, nil
}

// lockVolumes acquires the locks of several volumes, in the given order. The returned context ends when one of them is preempted.
func (rep *Replicator) lockVolumes(ctx context.Context, volumes []string) (own context.Context, end func()) {
	var ends []func()
	for _, name := range volumes {
		ctx, end = rep.cfg.Locks.Acquire(ctx, name)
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

// receive handles a primary's first message: it opens or creates the replicas, checks that they may follow the primary, and returns them
// with the reply that describes them. The caller must close the stores unless there is an error.
func (rep *Replicator) receive(ctx context.Context, m message, primary peer.ID) (all []*snapshot.Store, has reply, err error) {
	for _, job := range m.Jobs {
		if err := rep.cfg.Prepare(ctx, job); err != nil {
			return nil, has, err
		}
	}
	defer func() {
		if err != nil {
			closeAll(all)
		}
	}()
	for i, name := range m.Volumes {
		p, made, err := rep.prepareVolume(ctx, api.NamedVolume(name, m.Dirs[i]), primary, m.lineage(i))
		if err != nil {
			return all, has, err
		}
		has.Made, has.Free = append(has.Made, made), dirsync.FreeBytes(p.Root)
		s, err := openStore(p, ctx.Err)
		_ = p.Close()
		if err != nil {
			return all, has, err
		}
		s.Notify = rep.historyNotifier(name)
		all = append(all, s)
	}
	if err := rep.commitOrAbort(all); err != nil {
		return all, has, err
	}
	if err := rep.admit(ctx, m, primary, all); err != nil {
		return all, has, err
	}
	for _, s := range all {
		if err := has.describe(s, m.Version); err != nil {
			return all, has, err
		}
	}
	at, err := snapshot.TimeOfStores(all) // only now: describe may have found an index damaged, and then there is no snapshot
	if err == nil && !at.IsZero() {
		has.At = at.UnixNano()
	}
	return all, has, err
}

// describe adds the state of one replica to the first reply, in a form that a primary with that protocol version understands.
func (r *reply) describe(s *snapshot.Store, primary int) error {
	state, err := s.SparseState()
	if err != nil {
		return err
	}
	if primary == 0 {
		r.Has = append(r.Has, state.Dense())
		return nil
	}
	names, err := s.Names()
	r.Version = version
	r.Has = append(r.Has, state)
	r.Names = append(r.Names, names)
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

// receiveDeltas stores the steps that the primary sends, until the stream ends or fails. For each message that ends a delta it calls
// prepare, replies, and then commits the snapshot.
func (rep *Replicator) receiveDeltas(all []*snapshot.Store, in *stream.Decoder, out *gob.Encoder, prepare func(message) error) error {
	var failure error // kept until the end of the delta, since the primary reads no reply before
	var data []byte   // a buffer that all steps reuse
	ahead := nameBatches{}
	for {
		m := message{Step: dirsync.Step{Data: data[:0]}}
		if err := in.Decode(&m); err != nil {
			return err
		}
		data = m.Step.Data
		named := 0
		switch {
		case !m.fits(len(all)):
			return errors.New("received a message for an unknown volume")
		case m.Part != nil:
			ahead.add(m.Volume, m.Part)
			continue
		case m.At == 0:
			if failure == nil {
				failure = all[m.Volume].Add(m.Step)
			}
			continue
		case failure == nil:
			stopKeepalive := startKeepalive(out) // saving the old blocks for the history may take long
			named = ahead.complete(m.Names)
			failure, m.Names = prepare(m), nil
			stopKeepalive()
		}
		r := reply{Clock: rep.now().UnixNano()}
		if failure != nil {
			r.Error = failure.Error()
		}
		if err := out.Encode(r); err != nil || failure != nil {
			return err
		}
		if err := rep.commitOrAbort(all); err != nil { // after the reply, since the prepared snapshot is already durable
			return err
		}
		releaseMemory(named)
	}
}

// fits reports whether m is about one of n volumes, and each list that it has is for all n.
func (m message) fits(n int) bool {
	namesFit := m.Names == nil || len(m.Names) == n
	changesFit := m.Changes == nil || len(m.Changes) == n
	return 0 <= m.Volume && m.Volume < n && namesFit && changesFit
}

// commitOrAbort calls [snapshot.CommitOrAbort] while no view is being created.
func (rep *Replicator) commitOrAbort(all []*snapshot.Store) error {
	rep.changing.RLock()
	defer rep.changing.RUnlock()
	return snapshot.CommitOrAbort(all)
}

// prepare prepares the snapshot that m ends in each replica. When it returns, the deltas are durable.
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

// openReplicas opens the replica directories of the volumes. It returns none if one of the volumes has no replica or has foreign data.
func (rep *Replicator) openReplicas(ctx context.Context, volumes []string) (roots []*os.Root, err error) {
	for _, name := range volumes {
		root, err := rep.replicaRoot(ctx, name)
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

func (rep *Replicator) replicaRoot(ctx context.Context, name string) (*os.Root, error) {
	files, err := rep.cfg.Engine.VolumeFiles(ctx, name)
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
