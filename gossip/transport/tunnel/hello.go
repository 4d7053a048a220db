package tunnel

import (
	"context"
	"errors"
	"fmt"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/gossip/transport/p2p"
)

// hello is the first message on a data connection. It proves which node owns the data host that has dialled: the
// node's key has made the signature, and the data host's key has authenticated the connection.
type hello struct {
	Node      string `json:"node"`
	Signature []byte `json:"signature"` // of the node's key, see signed
}

// signed returns the message that a node signs to claim the data host with the ID data.
func signed(data peer.ID) []byte { return []byte("orch data host " + data.String()) }

func newHello(node host.Host, data peer.ID) (hello, error) {
	key := node.Peerstore().PrivKey(node.ID())
	if key == nil {
		return hello{}, errors.New("this node's libp2p host has no private key")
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
		return "", fmt.Errorf("cannot get the key of node %s: %w", node, err)
	}
	if ok, err := key.Verify(signed(data), h.Signature); err != nil || !ok {
		return "", errors.Join(fmt.Errorf("invalid signature from node %s for data connection peer %s", node, data), err)
	}
	return node, nil
}

// helloResponse is the response to a hello. Error says why the connection is refused, or is empty.
type helloResponse struct {
	Error string `json:"error,omitempty"`
}

// sendHello proves to a node, on the data host's connection with it, that the data host belongs to this node. From
// then on, both sides use the connection.
func (t *Tunnel) sendHello(ctx context.Context, node peer.ID) error {
	var answer helloResponse
	if err := p2p.Request(noDial(ctx), t.data, node, helloProtocol, frameLimits, t.hello, &answer); err != nil {
		return fmt.Errorf("the data connection handshake failed: %w", err)
	}
	if answer.Error != "" {
		return fmt.Errorf("the other node refused the connection: %.200s", answer.Error)
	}
	conns := t.data.Network().ConnsToPeer(node)
	if len(conns) == 0 {
		return errors.New("the connection closed immediately")
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.conns[node] = conns[len(conns)-1] // the newest
	return nil
}

// serveHello serves a hello on a data connection. From the node that has dialled, it is the proof of who owns the
// data host. From the other node, whose ID libp2p has checked, it is only a liveness check.
func (t *Tunnel) serveHello(_ context.Context, s *p2p.Stream) error {
	var h hello
	if err := s.Receive(&h); err != nil {
		return err
	}
	if t.hostOf(s.Conn()) == t.data {
		return s.Send(helloResponse{})
	}
	data := s.Conn().RemotePeer()
	node, err := h.verify(data)
	if err == nil && !p2p.IsData(data) {
		err = errors.New("not a data connection")
	}
	if err == nil && t.refuses(node) {
		err = errors.New("one of the two nodes is excluded from the cluster")
	}
	if err != nil {
		return s.Send(helloResponse{Error: err.Error()})
	}
	t.mu.Lock()
	if !t.closed && !s.Conn().IsClosed() { // else forget may have been called already
		t.owners[data] = node
		t.conns[node] = s.Conn()
	}
	t.mu.Unlock()
	t.retireOlder(node, s.Conn())
	return s.Send(helloResponse{})
}

// admit returns the node that has opened a stream on the data connection c, or false if the stream is not to be served. It closes c if
// the node is refused, since that node takes a clone for the original for as long as c is open.
func (t *Tunnel) admit(c network.Conn) (peer.ID, bool) {
	node, ok := c.RemotePeer(), true
	if t.hostOf(c) != t.data {
		t.mu.Lock()
		node, ok = t.owners[c.RemotePeer()]
		t.mu.Unlock()
	}

	if t.refuses(node) {
		_ = c.Close()
		return "", false
	}
	return node, ok
}

func (t *Tunnel) refuses(node peer.ID) bool { return t.cfg.Refuses != nil && t.cfg.Refuses(node) }
