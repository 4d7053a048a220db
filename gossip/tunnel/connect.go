package tunnel

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	"golang.org/x/sync/singleflight"

	"github.com/exitae337/orchestergo/gossip/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
)

const (
	connectTimeout = 5 * time.Second  // to make a data connection, also when nobody waits for it any more
	greetTimeout   = time.Second      // for an answer on a connection of which the other side knows nothing
	aliveTimeout   = 10 * time.Second // for any answer; more than a slow link needs that is full of data
)

var errClosed = errors.New("this node is about to stop")

var frameLimits = wire.Limits{Bytes: 4 << 10, Elements: 64}

// hello is the first message on a data connection. It proves to which node the second host belongs
// that has dialled: both keys have agreed to it, one with the signature and the other with the
// connection.
type hello struct {
	Node      string `json:"node"`
	Signature []byte `json:"signature"` // of the node's key, see signed
}

// signed returns what a node signs to say that the host with the ID data is its own.
func signed(data peer.ID) []byte { return []byte("orch data host " + data.String()) }

func newHello(node host.Host, data peer.ID) (hello, error) {
	key := node.Peerstore().PrivKey(node.ID())
	if key == nil {
		return hello{}, errors.New("the main host has no key")
	}
	signature, err := key.Sign(signed(data))
	return hello{Node: node.ID().String(), Signature: signature}, err
}

// verify returns the node to which the host with the ID data belongs.
func (h hello) verify(data peer.ID) (peer.ID, error) {
	node, err := peer.Decode(h.Node)
	if err != nil {
		return "", fmt.Errorf("node id %.80q: %w", h.Node, err)
	}
	key, err := node.ExtractPublicKey()
	if err != nil {
		return "", fmt.Errorf("key of %s: %w", node, err)
	}
	if ok, err := key.Verify(signed(data), h.Signature); err != nil || !ok {
		return "", errors.Join(fmt.Errorf("%s did not sign for %s", node, data), err)
	}
	return node, nil
}

// helloAnswer and callAnswer report a failure in Error.
type helloAnswer struct {
	Error string `json:"error,omitempty"`
}

type callAnswer struct {
	Connected bool   `json:"connected,omitempty"` // else the caller should dial
	Error     string `json:"error,omitempty"`
}

// connect returns the data connection with a node. If there is none, it makes one. Several calls at
// once share the attempt, which goes on when ctx ends.
func (l *Links) connect(ctx context.Context, node peer.ID) (network.Conn, error) {
	if c := l.connection(node); c != nil {
		return c, nil
	}
	if err := l.share(ctx, &l.linking, node, l.link); err != nil {
		return nil, err
	}
	if c := l.connection(node); c != nil {
		return c, nil
	}
	return nil, errors.New("the data connection broke at once")
}

// share makes an attempt for all who need its result at the same time. It returns when ctx ends, while
// the attempt goes on.
func (l *Links) share(ctx context.Context, attempts *singleflight.Group, node peer.ID, attempt func(context.Context, peer.ID) error) error {
	done := attempts.DoChan(string(node), func() (any, error) {
		if !l.begin() {
			return nil, errClosed
		}
		defer l.work.Done()
		ctx, cancel := context.WithTimeout(l.ctx, connectTimeout)
		defer cancel()
		return nil, attempt(ctx, node)
	})
	select {
	case r := <-done:
		return r.Err
	case <-ctx.Done():
		return fmt.Errorf("no data connection in time: %w", context.Cause(ctx))
	}
}

// connection returns the data connection with a node, or nil if there is none.
func (l *Links) connection(node peer.ID) network.Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c := l.conns[node]; c != nil && !c.IsClosed() {
		return c
	}
	delete(l.conns, node)
	return nil
}

// hostOf returns the host to which a data connection belongs: the second one has dialled, and the
// main one was dialled.
func (l *Links) hostOf(c network.Conn) host.Host {
	if c.LocalPeer() == l.data.ID() {
		return l.data
	}
	return l.main
}

func noDial(ctx context.Context) context.Context {
	return network.WithNoDial(ctx, "only links and gossip make connections")
}

// link makes a data connection. The other node is asked first: it dials if it dialled the main
// connection too.
func (l *Links) link(ctx context.Context, node peer.ID) error {
	var answer callAnswer
	err := p2p.Request(noDial(ctx), l.main, node, callProtocol, frameLimits, struct{}{}, &answer)
	if err != nil {
		return fmt.Errorf("ask for a data connection: %w", err)
	}
	if answer.Connected {
		return nil
	}
	if err := l.share(ctx, &l.dialling, node, l.dial); err != nil {
		if answer.Error != "" {
			err = fmt.Errorf("%w; the other node could not either: %.200s", err, answer.Error)
		}
		return fmt.Errorf("make a data connection: %w", err)
	}
	return nil
}

// answerCall serves callProtocol.
func (l *Links) answerCall(ctx context.Context, s *p2p.Stream) error {
	if err := s.Receive(&struct{}{}); err != nil {
		return err
	}
	node := s.Conn().RemotePeer()
	if l.addressOf(node) == nil {
		return s.Send(callAnswer{})
	}
	if err := l.share(ctx, &l.dialling, node, l.dial); err != nil {
		return s.Send(callAnswer{Error: err.Error()})
	}
	return s.Send(callAnswer{Connected: true})
}

// addressOf returns the address at which this node has dialled the main connection with another, or
// nil if the other has dialled.
func (l *Links) addressOf(node peer.ID) ma.Multiaddr {
	for _, c := range l.main.Network().ConnsToPeer(node) {
		if c.Stat().Direction == network.DirOutbound {
			return c.RemoteMultiaddr()
		}
	}
	return nil
}

// dial connects the second host to the main host of a node. This node needs it, or the other does.
func (l *Links) dial(ctx context.Context, node peer.ID) error {
	// The other node would not need one if it knew of this one. Maybe it does by now, or the connection
	// has broken and only the other side has noticed.
	if l.data.Network().Connectedness(node) == network.Connected {
		greetCtx, cancel := context.WithTimeout(ctx, greetTimeout)
		defer cancel()
		if l.greet(greetCtx, node) == nil {
			return nil
		}
		_ = l.data.Network().ClosePeer(node)
	}
	address := l.addressOf(node)
	if address == nil {
		return errors.New("this node did not dial the main connection, so it may not reach the other")
	}
	if s, ok := l.data.Network().(*swarm.Swarm); ok {
		s.Backoff().Clear(node) // otherwise libp2p refuses to dial for 5 s after a failure
	}
	if err := l.data.Connect(ctx, peer.AddrInfo{ID: node, Addrs: []ma.Multiaddr{address}}); err != nil {
		return err
	}
	return l.greet(ctx, node)
}

// greet says on the second host's connection with a node to whom that host belongs. From then on,
// both sides use the connection.
func (l *Links) greet(ctx context.Context, node peer.ID) error {
	var answer helloAnswer
	if err := p2p.Request(noDial(ctx), l.data, node, helloProtocol, frameLimits, l.hello, &answer); err != nil {
		return fmt.Errorf("say hello: %w", err)
	}
	if answer.Error != "" {
		return fmt.Errorf("the other node refuses the connection: %.200s", answer.Error)
	}
	conns := l.data.Network().ConnsToPeer(node)
	if len(conns) == 0 {
		return errors.New("the connection broke at once")
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[node] = conns[len(conns)-1] // the newest
	return nil
}

// answerHello serves helloProtocol. The node that has dialled proves who it is. The other one, whose
// ID libp2p has checked, only asks whether the connection is alive.
func (l *Links) answerHello(_ context.Context, s *p2p.Stream) error {
	var h hello
	if err := s.Receive(&h); err != nil {
		return err
	}
	if l.hostOf(s.Conn()) == l.data {
		return s.Send(helloAnswer{})
	}
	data := s.Conn().RemotePeer()
	node, err := h.verify(data)
	if err == nil && !p2p.IsData(data) {
		err = errors.New("this is no data connection")
	}
	if err != nil {
		return s.Send(helloAnswer{Error: err.Error()})
	}
	l.mu.Lock()
	if !l.closed && !s.Conn().IsClosed() { // else forget may have been called already
		l.owners[data] = node
		l.conns[node] = s.Conn()
	}
	l.mu.Unlock()
	return s.Send(helloAnswer{})
}

// nodeAt returns the node at the other end of a data connection.
func (l *Links) nodeAt(c network.Conn) (peer.ID, bool) {
	if l.hostOf(c) == l.data {
		return c.RemotePeer(), true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	node, ok := l.owners[c.RemotePeer()]
	return node, ok
}

// forget is called when a connection of the main host has ended.
func (l *Links) forget(n network.Network, c network.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if data := c.RemotePeer(); n.Connectedness(data) != network.Connected {
		delete(l.owners, data)
	}
}

// closeIfDead closes a data connection on which nothing comes back. After a cut, TCP sends again
// more and more rarely, and libp2p needs up to 40 s to notice.
func (l *Links) closeIfDead(c network.Conn) {
	if !l.begin() {
		return
	}
	defer l.work.Done()
	_, _, _ = l.checking.Do(c.ID(), func() (any, error) {
		ctx, cancel := context.WithTimeout(l.ctx, aliveTimeout)
		defer cancel()
		err := p2p.Request(noDial(ctx), l.hostOf(c), c.RemotePeer(), helloProtocol, frameLimits, l.hello, &helloAnswer{})
		if err != nil && l.ctx.Err() == nil && !c.IsClosed() {
			l.cfg.Log.WithError(err).WithField("peer", c.RemotePeer()).Warn("the data connection with a node does not answer: it is closed, and made again when it is needed")
			_ = c.Close()
		}
		return nil, nil
	})
}
