package routes

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"iter"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	packetsProtocol protocol.ID = "/orch/gossip/packets/1" // a gossip stream
	stateProtocol   protocol.ID = "/orch/gossip/state/1"   // what Serf would send on one TCP connection

	heartbeatEvery = time.Second
	minSilence     = 3 * time.Second  // after which a connection is closed, if round trips take no time
	maxSilence     = 15 * time.Second // the same, however long they take; also while that is not known
	// reconnectTime is how long a member whose connection was closed has for making the next one, before Serf is believed again.
	reconnectTime = 3 * time.Second
	maxQueued     = 256 // packets that wait for one stream; further ones are dropped
)

var frameLimits = wire.Limits{Bytes: 64 << 10} // as much as a datagram has

// The first frame from each end of a gossip stream is its boot. Each later frame begins with its kind.
const (
	framePacket = 'p' // from the opener: a packet of Serf
	framePing   = 'q' // from the opener: the time on its own clock and its estimate of a round trip, in ns, 8 bytes each
	framePong   = 'a' // the response: a copy of the ping
	pingSize    = 17
)

var errBadFrame = errors.New("malformed frame on a gossip stream")

// A stream is one end of a gossip stream.
type stream struct {
	*p2p.Stream
	remote  boot
	opened  time.Time
	rtt     atomic.Int64 // the longest recent round trip, in ns
	packets chan []byte  // frames to send; nil at the end that has not opened the stream
}

// silence returns how long a gossip stream with that round-trip time may be silent. After a loss, TCP is silent for some round trips.
func silence(rtt time.Duration) time.Duration { return min(minSilence+4*rtt, maxSilence) }

// openStream opens a stream on c itself. The host would choose among the connections with that node.
func openStream(ctx context.Context, c network.Conn, id protocol.ID, deadline time.Time) (network.Stream, error) {
	s, err := c.NewStream(ctx)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = s.Reset() })
	defer stop()
	if err = errors.Join(s.SetProtocol(id), s.SetDeadline(deadline)); err == nil {
		err = multistream.SelectProtoOrFail(id, s)
	}
	if err != nil {
		_ = s.Reset()
		return nil, err
	}
	return s, s.SetDeadline(time.Time{})
}

// keepStream keeps a gossip stream open on c for as long as c needs one.
func (r *Router) keepStream(c network.Conn) {
	for {
		err := r.runStream(c)
		r.closeIfSilent(c, err)
		if err != nil && !c.IsClosed() {
			timing.Sleep(r.ctx, heartbeatEvery) // the other node may still be starting
		}
		r.mu.Lock()
		needed := r.needsStream(c)
		if !needed {
			delete(r.kept, c)
		}
		r.mu.Unlock()
		if !needed {
			return
		}
	}
}

// needsStream reports whether c is open and has to carry gossip. The caller holds mu.
func (r *Router) needsStream(c network.Conn) bool {
	n := r.nodes[c.RemotePeer()]
	return r.ctx.Err() == nil && !c.IsClosed() && n != nil && n.needsStream(c)
}

// closeIfSilent closes c if err, with which its gossip stream has ended, says that nothing has arrived in time.
func (r *Router) closeIfSilent(c network.Conn, err error) {
	var timeout net.Error
	if (errors.Is(err, os.ErrDeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout()) && !c.IsClosed() {
		r.cfg.Log.WithField("peer", c.RemotePeer()).Info("the connection to a node is not responding; reconnecting")
		_ = c.Close()
	}
}

// runStream opens a gossip stream on c, and sends packets on it. It returns nil when c needs the stream no more.
func (r *Router) runStream(c network.Conn) (err error) {
	raw, err := openStream(r.ctx, c, packetsProtocol, time.Now().Add(maxSilence))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.ctx)
	var writing sync.WaitGroup
	defer writing.Wait()
	defer cancel()
	s := &stream{Stream: p2p.NewStream(raw, frameLimits), opened: time.Now(), packets: make(chan []byte, maxQueued)}
	defer s.Bind(ctx)(&err)
	if err := r.greet(s); err != nil {
		return err
	}
	s.rtt.Store(int64(time.Since(s.opened)))
	r.mu.Lock()
	r.streams[s.remote] = append(r.streams[s.remote], s)
	r.mu.Unlock()
	defer r.unlist(s)
	writing.Go(func() { r.write(ctx, s) })
	return r.read(s)
}

// unlist ends the use of a stream for packets.
func (r *Router) unlist(s *stream) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.streams[s.remote] = slices.DeleteFunc(r.streams[s.remote], func(o *stream) bool { return o == s })
	if len(r.streams[s.remote]) == 0 {
		delete(r.streams, s.remote)
	}
}

// servePackets serves a gossip stream that another node has opened.
func (r *Router) servePackets(_ context.Context, raw *p2p.Stream) error {
	s, id := &stream{Stream: raw}, raw.Conn().RemotePeer()
	if p2p.IsData(id) {
		return errors.New("gossip is not allowed on a data connection")
	}

	// A relay around a broken link is no sign of NAT. Its stream ends with an error, so the mark would outlast the repair of the link.
	r.mu.Lock()
	n := r.node(id)
	isDetour := n.wasDialled && p2p.RelayOf(raw.Conn()) != ""
	n.callsUs = n.callsUs || !isDetour
	r.mu.Unlock()

	err := r.greet(s)
	if err == nil {
		err = r.read(s)
	}
	if err == nil { // it has found this node dialable
		r.mu.Lock()
		n.callsUs = false
		r.mu.Unlock()
	}
	r.closeIfSilent(raw.Conn(), err)
	return err
}

// greet exchanges the boots of the two ends.
func (r *Router) greet(s *stream) error {
	if err := errors.Join(s.SetReadDeadline(time.Now().Add(maxSilence)), s.SendBytes([]byte(r.cfg.Boot))); err != nil {
		return err
	}
	remote, err := s.NextBytes()
	if err == nil && !wire.ValidID(string(remote)) {
		err = errBadFrame
	}
	s.remote = boot{s.Conn().RemotePeer().String(), string(remote)}
	return err
}

// write sends packets and pings until ctx ends or the stream breaks, which read notices as well. It closes the stream for writing once
// that is not needed any more.
func (r *Router) write(ctx context.Context, s *stream) {
	tick := time.NewTicker(heartbeatEvery)
	defer tick.Stop()
	for frame := s.ping(); s.SendBytes(frame) == nil; {
		select {
		case <-ctx.Done():
			return
		case frame = <-s.packets:
		case <-tick.C:
			r.mu.Lock()
			needed := r.needsStream(s.Conn())
			r.mu.Unlock()
			frame = s.ping()
			if !needed {
				r.unlist(s)
				_ = s.CloseWrite() // read returns either way
				return
			}
		}
	}
}

// ping returns a ping that is sent now.
func (s *stream) ping() []byte {
	frame := binary.BigEndian.AppendUint64([]byte{framePing}, uint64(time.Since(s.opened)))
	return binary.BigEndian.AppendUint64(frame, uint64(s.rtt.Load()))
}

// read handles the frames of a stream. It returns nil when the other end has closed it.
func (r *Router) read(s *stream) error {
	for limit := maxSilence; ; limit = silence(time.Duration(s.rtt.Load())) {
		if err := s.SetReadDeadline(time.Now().Add(limit)); err != nil {
			return err
		}
		frame, err := s.NextBytes()
		if errors.Is(err, io.EOF) && !s.Conn().IsClosed() {
			r.setHeard(s.remote, time.Time{})
			return nil
		}
		if err == nil {
			err = r.handle(s, frame)
		}
		if err != nil {
			return err
		}
		r.setHeard(s.remote, time.Now().Add(silence(time.Duration(s.rtt.Load()))+reconnectTime))
	}
}

// handle acts on one frame. It ignores kinds that a later release may add.
func (r *Router) handle(s *stream, frame []byte) error {
	if len(frame) == 0 || (frame[0] == framePing || frame[0] == framePong) && len(frame) < pingSize {
		return errBadFrame
	}
	duration := func(b []byte) time.Duration { return max(0, time.Duration(binary.BigEndian.Uint64(b))) }
	switch frame[0] {
	case framePacket:
		r.cfg.OnPacket(frame[1:])
	case framePing:
		rtt := min(duration(frame[9:]), maxSilence)
		s.rtt.Store(int64(rtt))
		r.cfg.OnDelay(rtt)
		frame[0] = framePong
		return s.SendBytes(frame)
	case framePong:
		rtt := min(time.Since(s.opened)-duration(frame[1:]), maxSilence)
		s.rtt.Store(max(int64(rtt), s.rtt.Load()*9/10, 0))
		r.cfg.OnDelay(rtt)
	}
	return nil
}

func (r *Router) setHeard(b boot, until time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.heard[b] = until
}

// HeardUntil returns until when a boot of a node counts as alive because of its heartbeats, whatever Serf says. That time may have passed,
// and is zero for a boot that has had no gossip stream with this node.
func (r *Router) HeardUntil(id, bootID string) time.Time {
	if r == nil {
		return time.Time{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.heard[boot{id, bootID}]
}

// streamTo returns the newest gossip stream that this node has opened to a boot, or nil.
func (r *Router) streamTo(id, bootID string) *stream {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if all := r.streams[boot{id, bootID}]; len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// Carries reports whether gossip with a boot goes over a connection, and not to its address.
func (r *Router) Carries(id, bootID string) bool { return r.streamTo(id, bootID) != nil }

// Carried returns the node IDs and boots for which [Router.Carries] is true at the time of the call.
func (r *Router) Carried() iter.Seq2[string, string] {
	var all []boot
	if r != nil {
		r.mu.Lock()
		all = slices.Collect(maps.Keys(r.streams))
		r.mu.Unlock()
	}
	return func(yield func(id, boot string) bool) {
		for _, b := range all {
			if !yield(b.id, b.boot) {
				return
			}
		}
	}
}

// Send sends a packet of Serf to a boot if [Router.Carries] its gossip, and reports whether it does. It never blocks: like UDP, it drops
// what does not fit.
func (r *Router) Send(id, bootID string, packet []byte) bool {
	s := r.streamTo(id, bootID)
	if s != nil {
		select {
		case s.packets <- append([]byte{framePacket}, packet...):
		default:
		}
	}
	return s != nil
}

// Dial opens a stream of Serf to a boot. It returns nil and no error unless [Router.Carries] the gossip with that boot.
func (r *Router) Dial(id, bootID string, timeout time.Duration) (net.Conn, error) {
	gossip := r.streamTo(id, bootID)
	if gossip == nil {
		return nil, nil
	}
	s, err := openStream(r.ctx, gossip.Conn(), stateProtocol, time.Now().Add(timeout))
	if err != nil {
		return nil, err
	}
	return streamConn{s}, nil
}

// streamConn is a stream of libp2p as memberlist needs it.
type streamConn struct{ network.Stream }

func (streamConn) LocalAddr() net.Addr  { return &net.TCPAddr{} }
func (streamConn) RemoteAddr() net.Addr { return &net.TCPAddr{} }
