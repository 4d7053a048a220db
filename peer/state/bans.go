package state

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"golang.org/x/sync/singleflight"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// A member exchanges only one record with a banned node: the ban. When the banned node opens any stream, the member sends it the ban, and
// gets back the version of that record which the node has afterward. During orch join, that is a readmission, and the stream is served.
// Otherwise the member closes the connection, and the node has learned of its removal.

const (
	banProtocol protocol.ID = "/orch/ban/1"
	banTimeout              = 5 * time.Second
)

var banLimits = wire.Limits{Bytes: 16 << 10, Elements: 64}

// bans is what a node needs to enforce bans, including its own.
type bans struct {
	changed chan struct{}      // has a value if the table may have other bans than gossip
	joins   atomic.Int32       // the requests to join that are in progress
	notices singleflight.Group // calls of sendBan, by node
	mu      sync.Mutex         // held while the bans are read from the table and passed to gossip
}

// gatedHost is a libp2p host that serves no streams of banned nodes.
type gatedHost struct {
	host.Host
	state *State
}

// SetStreamHandler implements [host.Host].
func (h gatedHost) SetStreamHandler(id protocol.ID, serve network.StreamHandler) {
	h.Host.SetStreamHandler(id, func(stream network.Stream) {
		if id == banProtocol || h.state.passesGate(stream.Conn().RemotePeer()) {
			serve(stream)
			return
		}
		_ = stream.Conn().Close() // the error is that it is closed already
	})
}

// IsBanned reports whether the table has a ban of the node.
func (s *State) IsBanned(id api.NodeID) bool {
	r, found := s.Table.Get(record.RemovalKey(id))
	return found && record.IsBan(r)
}

func (s *State) isBannedPeer(id peer.ID) bool { return s.IsBanned(api.NodeID(id.String())) }

// passesGate reports whether a stream of the node may be served. A banned node is first sent its ban, to which it may respond with a
// readmission.
func (s *State) passesGate(id peer.ID) bool {
	// Every connection between tasks passes here, so gossip is asked first: its lock is less in demand than that of the table.
	if !s.Membership.IsBanned(id.String()) || !s.isBannedPeer(id) {
		return true
	}

	_, err, _ := s.bans.notices.Do(id.String(), func() (any, error) { return nil, s.sendBan(id) })
	if err != nil {
		s.Log.WithError(err).WithField("peer", s.PeerName(id)).Debug("failed to notify a node of its removal")
	}
	return !s.isBannedPeer(id)
}

// sendBan sends a connected node its ban, and stores the response if that is newer.
func (s *State) sendBan(id peer.ID) error {
	ctx, cancel := context.WithTimeout(network.WithNoDial(s.Ctx, "the banned node has connected"), banTimeout)
	defer cancel()

	ban, _ := s.Table.Get(record.RemovalKey(api.NodeID(id.String())))
	var response gossip.Record
	if err := p2p.Request(ctx, s.RPC.Host, id, banProtocol, banLimits, ban, &response); err != nil {
		return err
	}
	if response.Key != ban.Key || response.Stamp.Compare(ban.Stamp) <= 0 {
		s.Log.WithField("peer", s.PeerName(id)).Info("refused a node that was removed; to readmit it, run on that host: orch join PEER")
		return nil
	}

	_, err := s.Table.Post(0, response)
	s.applyBans()
	return err
}

// serveBan receives this node's ban from a member, and responds with the version of the record that this node has afterward.
func (s *State) serveBan(_ context.Context, stream *p2p.Stream) error {
	var received gossip.Record
	if err := stream.Receive(&received); err != nil {
		return err
	}
	if received.Key != record.RemovalKey(s.ID) {
		return fmt.Errorf("received the record %.80q in place of this node's ban", received.Key)
	}

	// A sender that is banned itself has no say, so that even a ban on both sides could not stop the whole cluster.
	current, _ := s.Table.Get(received.Key)
	if received.Stamp.Compare(current.Stamp) > 0 && !s.isBannedPeer(stream.Conn().RemotePeer()) {
		current = received
	}

	var err error
	if record.IsBan(current) && s.bans.joins.Load() > 0 {
		s.Read(func(c *core.Core) { current, err = c.Membership.ReadmissionRecord(current, time.Now()) })
		s.Log.Info("this node was removed from the cluster, and is joining it again")
	}
	if err != nil {
		return err
	}

	var stale *gossip.StaleError
	if _, err := s.Table.Post(0, current); err != nil && !errors.As(err, &stale) {
		return err
	}
	return stream.Send(current)
}

// openBans begins to enforce the bans in the table. The table and gossip have to be open.
func (s *State) openBans() {
	s.applyBans()
	s.RPC.HandleProtocol(banProtocol, p2p.Handler{
		Streams: p2p.NewStreamLimit(1024, 4), Limits: banLimits, Timeout: banTimeout, Serve: s.serveBan,
	})
}

// noteBans wakes WatchBans if the changed records include a removal.
func (s *State) noteBans(changed []gossip.Record) {
	if slices.ContainsFunc(changed, func(r gossip.Record) bool { return strings.HasPrefix(r.Key, record.RemovalPrefix) }) {
		Signal(s.bans.changed)
	}
}

// applyBans passes the bans in the table to gossip, and reports whether this node stays out of the cluster.
func (s *State) applyBans() (isOut bool) {
	s.bans.mu.Lock()
	defer s.bans.mu.Unlock()

	banned := map[string]bool{}
	s.Table.Range(record.RemovalPrefix, func(r gossip.Record) bool {
		if record.IsBan(r) {
			banned[strings.TrimPrefix(r.Key, record.RemovalPrefix)] = true
		}
		return true
	})
	if s.bans.joins.Load() > 0 {
		delete(banned, string(s.ID)) // this node has to connect in order to be readmitted
	}

	s.Membership.SetBanned(banned)
	return banned[string(s.ID)]
}

// WatchBans applies each change of the bans until ctx ends. If this node learns of its own ban, it is restarted: that cancels its work
// in progress, and takes it out of gossip.
func (s *State) WatchBans(ctx context.Context) error {
	wasOut := s.IsBanned(s.ID)
	if wasOut {
		s.Log.Error(reason.New(reason.WasRemoved).String())
	}

	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.bans.changed:
		}

		isOut := s.applyBans()
		s.Wake()
		if isOut && !wasOut {
			s.Log.Warn("received this node's removal from another node; stopping its tasks")
			if s.Config.Restart != nil && !s.diskFull.Load() { // the next boot would not find the ban on a full disk
				s.Config.Restart()
			}
		}
		wasOut = isOut || wasOut && s.IsBanned(s.ID)
	}
}

// AllowReadmission lets this node lift its own ban until end is called. It is only for a user's request to join.
func (s *State) AllowReadmission() (end func()) {
	s.bans.joins.Add(1)
	s.applyBans()
	return func() {
		s.bans.joins.Add(-1)
		Signal(s.bans.changed)
	}
}

// AwaitSyncs waits until this node has synced with most of the other live nodes, and reports whether that happened before ctx ended. A
// node that does not know of its ban yet is ready, so only this shows that the cluster has admitted it.
func (s *State) AwaitSyncs(ctx context.Context) bool {
	for {
		alive := s.AlivePeers()
		total := len(alive)
		if unsynced := slices.DeleteFunc(alive, s.Table.Synced); 2*len(unsynced) < total {
			return true
		}
		if !timing.Sleep(ctx, 20*time.Millisecond) {
			return false
		}
	}
}
