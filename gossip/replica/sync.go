package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

const (
	syncTimeout = time.Minute
	// maxForwarded is how many new records of one sync are passed on. If there are more, the node
	// has received a whole table or the changes of a long partition; the other nodes get these in
	// their own syncs.
	maxForwarded = 256
)

// errNotMember refuses a sync with a peer that Config.Admits rejects. That can also be a node that has only just
// joined; the sync is then retried.
var errNotMember = errors.New("the other node is not a known cluster member")

// Synced reports whether a sync with id has completed on the current connection, between the
// current boots of both nodes.
func (r *Replica) Synced(id peer.ID) bool {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	p := r.peers[id]
	return p != nil && p.synced != ""
}

// SyncedAt returns when this node began the last of its syncs with id that completed, or the zero time. Those that id began do not
// count, since their first message may be older.
func (r *Replica) SyncedAt(id peer.ID) time.Time {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	if p := r.peers[id]; p != nil {
		return p.syncedAt
	}
	return time.Time{}
}

// syncedBoot reports whether a sync has completed on the current connection with exactly that boot of id.
func (r *Replica) syncedBoot(id peer.ID, boot string) bool {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	p := r.peers[id]
	return p != nil && p.synced == boot
}

// EverSynced reports whether any sync has completed since this node started.
func (r *Replica) EverSynced() bool {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	return r.everSynced
}

// SyncNow syncs with id. When it returns nil, each side has on disk what the other had when the
// sync began. Only one sync with a peer is begun at a time; other calls wait.
//
// A node whose disk is full syncs all the same, since it has to learn of removals. If it restarts before it could
// write them, its file has the old Meta too, so it knows what it may have missed.
func (r *Replica) SyncNow(ctx context.Context, id peer.ID) error {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	r.peersMu.Lock()
	p := r.peer(id)
	r.peersMu.Unlock()
	select {
	case p.syncSlot <- struct{}{}:
		defer func() { <-p.syncSlot }()
	case <-ctx.Done():
		return fmt.Errorf("cannot sync with node %s: %w", id, context.Cause(ctx))
	}
	began := time.Now()
	err := r.syncWith(ctx, id)
	if r.cfg.OnSync != nil {
		r.cfg.OnSync(time.Since(began), err)
	}
	if err != nil {
		r.markBehind(id)
		return fmt.Errorf("cannot sync with node %s: %w", id, err)
	}
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	p.syncedAt = began
	return nil
}

// StartSync syncs with id in the background, unless such a sync is in progress. It calls completed if the sync succeeds.
func (r *Replica) StartSync(id peer.ID, completed func()) {
	r.peersMu.Lock()
	busy := len(r.peer(id).syncSlot) > 0
	r.peersMu.Unlock()
	if busy {
		return
	}
	r.spawn(func(ctx context.Context) {
		if err := r.SyncNow(ctx, id); err == nil {
			completed()
		} else if ctx.Err() == nil {
			r.log.WithField("peer", r.cfg.Name(id)).WithError(err).Debug("sync failed")
		}
	})
}

func (r *Replica) syncWith(ctx context.Context, id peer.ID) (err error) {
	s, err := p2p.OpenStream(ctx, r.cfg.Host, id, frameLimits, SyncProtocol)
	if err != nil {
		return err
	}
	defer s.Bind(ctx)(&err)
	if !r.admits(id, "") {
		return errNotMember
	}
	c := r.newSyncRun(s)
	if err := unlessUnsaved(r.store.Flush(ctx)); err != nil {
		return err
	}
	args := r.syncArgs(id)
	r.mu.Lock()
	session, hello := r.table.StartSync(r.cfg.Now(), args)
	r.mu.Unlock()
	if err := s.Send(hello); err != nil {
		return err
	}
	if err := c.run(ctx, session); err != nil {
		return err
	}
	// Wait until the other side has processed our last message and closes the stream.
	_ = s.CloseWrite()
	_ = s.Receive(&gossip.SyncMessage{})
	return nil
}

// syncRun is one sync on one stream.
type syncRun struct {
	r          *Replica
	peer       peer.ID
	generation int // of the peer when the sync began
	stream     *p2p.Stream
	boot       string          // of the peer
	merged     []gossip.Record // records merged in this sync, to be passed on
}

func (r *Replica) admits(id peer.ID, boot string) bool {
	return r.cfg.Admits == nil || r.cfg.Admits(id, boot)
}

func (r *Replica) newSyncRun(s *p2p.Stream) *syncRun {
	id := s.Conn().RemotePeer()
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	return &syncRun{r: r, peer: id, generation: r.peer(id).generation, stream: s}
}

// run exchanges messages until the session is over.
func (c *syncRun) run(ctx context.Context, session *gossip.Session) error {
	for over := false; !over; {
		frame, err := c.stream.Next()
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
		var m gossip.SyncMessage
		var out gossip.SyncOutput
		err = c.r.handleFrame(ctx, frame, &m, func() (err error) {
			if m.Hello != nil {
				c.boot = m.Hello.Boot
				if !c.r.admits(c.peer, c.boot) {
					return errNotMember
				}
			}
			out, err = c.step(session, m)
			if c.r.cfg.Banned(c.peer) { // after the step, which may have read records that arrived with the ban
				return errNotMember
			}
			return err
		})
		if err != nil {
			c.stream.SendAndReset(gossip.SyncMessage{Error: err.Error()})
			return err
		}
		if len(c.merged) <= maxForwarded {
			c.merged = append(c.merged, out.Merged.Changed...)
		}
		if out.Durable {
			if err := unlessUnsaved(c.r.store.Flush(ctx)); err != nil {
				return err
			}
		}
		// This comes before our last message: the peer may push as soon as it has that.
		if out.Complete {
			c.r.markSynced(c)
		}
		for _, m := range out.Send {
			if err := c.stream.Send(m); err != nil {
				return err
			}
		}
		over = out.Complete
	}
	if len(c.merged) <= maxForwarded {
		c.r.broadcast(c.merged, c.peer, 0)
	}
	return nil
}

// step runs one step of the session with the lock held, and writes to disk what it changed.
func (c *syncRun) step(session *gossip.Session, m gossip.SyncMessage) (gossip.SyncOutput, error) {
	r := c.r
	defer r.deliverEvents()
	r.mu.Lock()
	defer r.mu.Unlock()
	out, err := session.Step(r.cfg.Now(), m)
	r.commit(out.Merged, false)
	if errors.Is(err, gossip.ErrClocksDiffer) {
		r.logBlocked(c.peer, err)
	}
	if err != nil {
		return out, err
	}
	if out.BothMissed {
		r.log.WithField("peer", r.cfg.Name(c.peer)).
			Warn("this node and a peer each missed deletions while disconnected: all records are kept, so deleted records may reappear")
	}
	if len(out.Quarantined) > 0 {
		err = r.saveQuarantined(c.peer, out.Quarantined, out.Before)
	}
	return out, err
}

// logBlocked logs, at most once a minute, an error that makes syncs fail until somebody acts. The
// caller holds r.mu.
func (r *Replica) logBlocked(id peer.ID, err error) {
	if now := r.cfg.Now(); now.Sub(r.blockedLogged).Abs() >= time.Minute {
		r.blockedLogged = now
		r.log.WithField("peer", r.cfg.Name(id)).WithError(err).Error("failed to sync the cluster state with another node; retrying")
	}
}

// saveQuarantined writes the records that a sync with id took out of the table to a quarantine file. If that
// fails, it restores the records and the earlier Meta, so that the next sync again finds that this node has missed
// removals. The caller holds r.mu.
func (r *Replica) saveQuarantined(id peer.ID, recs []gossip.Record, before gossip.Meta) error {
	a := Quarantine{Time: r.cfg.Now(), Peer: id.String(), Records: recs}
	var err error
	a.File, err = writeQuarantine(r.cfg.QuarantineDir, a)
	if err != nil {
		r.table.Load(r.cfg.Now(), recs...)
		r.table.SetMeta(before)
		r.logBlocked(id, err)
		return err
	}
	keys := make([]string, len(recs))
	for i, rec := range recs {
		keys[i] = rec.Key
	}
	r.queueEvent(replicaEvent{dropped: keys, quarantine: &a})
	r.store.Commit(Batch{Delete: keys})
	r.requireNewSync(id)
	r.log.WithFields(map[string]any{"peer": r.cfg.Name(id), "file": a.File, "keys": keys}).
		Warn("records were deleted on other nodes while this node was unreachable; " +
			"records that only this node still had were set aside in a file")
	return nil
}

// requireNewSync makes all peers except one sync again before records from them are merged: they may have been
// away as well, and still have what was just quarantined. The caller holds r.mu.
func (r *Replica) requireNewSync(except peer.ID) {
	r.peersMu.Lock()
	for id, p := range r.peers {
		if id != except {
			p.generation++
			p.synced, p.behind = "", true
		}
	}
	r.peersMu.Unlock()
	for _, id := range r.cfg.Host.Network().Peers() {
		r.startFirstSync(id)
	}
}

func (r *Replica) syncArgs(id peer.ID) gossip.SyncArgs {
	a := gossip.SyncArgs{Peer: id.String(), Boot: r.cfg.Boot, Members: r.members()}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.cfg.Now()
	if now.Sub(r.heardSent).Abs() >= min(time.Minute, r.cfg.Retention/20) || !r.Synced(id) {
		a.SendHeard, r.heardSent = true, now
	}
	return a
}

func (r *Replica) markSynced(c *syncRun) {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	r.everSynced = true
	if p := r.peer(c.peer); p.generation == c.generation {
		p.synced, p.behind = c.boot, false
	}
}

// markBehind notes that id missed something, so that the next sync with it comes soon.
func (r *Replica) markBehind(id peer.ID) {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	r.peer(id).behind = true
}

// serveSync answers a sync that a peer has begun.
func (r *Replica) serveSync(ctx context.Context, s *p2p.Stream) error {
	c := r.newSyncRun(s)
	args := r.syncArgs(c.peer)
	r.mu.Lock()
	session := r.table.AnswerSync(r.cfg.Now(), args)
	r.mu.Unlock()
	return c.run(ctx, session)
}
