package replica_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/replica"
)

// latency is how long a frame takes through a mesh.
const latency = time.Millisecond

// A mesh is a cluster of real replicas in virtual time, in which all nodes are connected and have synced with each other. Its streams are
// pipes, since half a million libp2p connections do not fit into a test.
type mesh struct {
	ids   []peer.ID // sorted, so that node 0 is the root of the tree and the last ones have no children
	index map[peer.ID]int
	nodes []*replica.Replica
	sent  func(frame) // is called concurrently

	mu       sync.Mutex // guards handlers
	handlers map[endpoint]network.StreamHandler
}

// endpoint is a protocol on one node.
type endpoint struct {
	node     int
	protocol protocol.ID
}

// frame is what a node has written to a stream.
type frame struct {
	from, to int
	protocol protocol.ID
	data     []byte // with the length before it; only valid during the call of mesh.sent
}

// body returns the frame without its length.
func (f frame) body() []byte {
	_, n := binary.Uvarint(f.data)
	return f.data[n:]
}

// newMesh returns a mesh of n nodes that do not run yet.
func newMesh(t *testing.T, n int, sent func(frame)) *mesh {
	m := &mesh{index: map[peer.ID]int{}, sent: sent, handlers: map[endpoint]network.StreamHandler{}}
	for i := range n {
		key, _, err := crypto.GenerateEd25519Key(bytes.NewReader(fmt.Appendf(nil, "%*d", ed25519.SeedSize, i)))
		testkit.Must(t, err)
		id, err := peer.IDFromPrivateKey(key)
		testkit.Must(t, err)
		m.ids = append(m.ids, id)
	}
	slices.Sort(m.ids)
	for i, id := range m.ids {
		m.index[id] = i
	}
	return m
}

// start runs the nodes until the test ends. Unless set changes that, syncs are an hour apart, so that everything that arrives was pushed.
// set may be nil.
func (m *mesh) start(t *testing.T, set func(node int, c *replica.Config)) {
	const boot = "0123456789abcdef"
	dir := t.TempDir()
	for i := range m.ids {
		cfg := replica.Config{
			Host: meshHost{mesh: m, node: i}, Boot: boot, Path: filepath.Join(dir, fmt.Sprint(i)), Rules: testRules,
			Alive: func() []peer.ID { return m.ids }, SyncEvery: time.Hour, Log: testkit.Quiet(),
		}
		if set != nil {
			set(i, &cfg)
		}
		r, err := replica.New(cfg)
		testkit.Must(t, err)
		r.SkipFsync()
		for _, id := range m.ids {
			r.AssumeSynced(id, boot)
		}
		m.nodes = append(m.nodes, r)
		run(t, r.Run)
	}
	synctest.Wait()
}

// meshHost has those methods of a libp2p host that a replica calls.
type meshHost struct {
	host.Host
	mesh *mesh
	node int
}

func (h meshHost) ID() peer.ID                       { return h.mesh.ids[h.node] }
func (h meshHost) Network() network.Network          { return meshNetwork{} }
func (h meshHost) RemoveStreamHandler(p protocol.ID) { h.SetStreamHandler(p, nil) }

func (h meshHost) SetStreamHandler(p protocol.ID, serve network.StreamHandler) {
	h.mesh.mu.Lock()
	defer h.mesh.mu.Unlock()
	h.mesh.handlers[endpoint{h.node, p}] = serve
}

func (h meshHost) NewStream(_ context.Context, id peer.ID, protocols ...protocol.ID) (network.Stream, error) {
	m, to, p := h.mesh, h.mesh.index[id], protocols[0]
	m.mu.Lock()
	serve := m.handlers[endpoint{to, p}]
	m.mu.Unlock()
	if serve == nil {
		return nil, fmt.Errorf("node %d does not serve %s", to, p)
	}
	near := &meshStream{mesh: m, from: h.node, to: to, protocol: p}
	far := &meshStream{mesh: m, from: to, to: h.node, protocol: p}
	near.in, far.out = io.Pipe()
	far.in, near.out = io.Pipe()
	go serve(far)
	return near, nil
}

// meshNetwork says that each peer is connected. It announces no connection, since each would cause a first sync.
type meshNetwork struct{ network.Network }

func (meshNetwork) Connectedness(peer.ID) network.Connectedness { return network.Connected }
func (meshNetwork) Peers() []peer.ID                            { return nil }
func (meshNetwork) Notify(network.Notifiee)                     {}
func (meshNetwork) StopNotify(network.Notifiee)                 {}

// meshStream is one end of a stream.
type meshStream struct {
	network.Stream
	mesh     *mesh
	from, to int
	protocol protocol.ID
	in       *io.PipeReader
	out      *io.PipeWriter
}

// Write sends one frame: p2p.Stream writes each with one call.
func (s *meshStream) Write(p []byte) (int, error) {
	s.mesh.sent(frame{s.from, s.to, s.protocol, p})
	time.Sleep(latency)
	return s.out.Write(p)
}

func (s *meshStream) Read(p []byte) (int, error) { return s.in.Read(p) }
func (s *meshStream) Protocol() protocol.ID      { return s.protocol }
func (s *meshStream) Conn() network.Conn         { return meshConn{remote: s.mesh.ids[s.to]} }
func (s *meshStream) CloseWrite() error          { return s.out.Close() }
func (s *meshStream) Close() error               { return s.closeWith(nil) }
func (s *meshStream) Reset() error               { return s.closeWith(network.ErrReset) }

func (s *meshStream) closeWith(err error) error {
	_ = s.in.CloseWithError(err)
	return s.out.CloseWithError(err)
}

type meshConn struct {
	network.Conn
	remote peer.ID
}

func (c meshConn) RemotePeer() peer.ID { return c.remote }
