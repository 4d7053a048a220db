package volumes

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/attach"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// This file carries archives between the node that a user has called and the node that has the volume.

// archiveProtocol has one stream per export or import, on a data connection. It begins with an archiveRequest. The archive follows as the
// input or output of a command, as package attach describes.
const archiveProtocol protocol.ID = "/orch/archive/1"

var archiveLimits = wire.Limits{Bytes: attach.MaxMessage, Elements: 64}

// archiveRequest asks a node to export or import a volume. The names of its JSON fields must not change.
type archiveRequest struct {
	Volume  string    `json:"volume"`
	At      time.Time `json:"at,omitzero"` // the exact time of the snapshot to export
	Import  bool      `json:"import,omitempty"`
	Replace bool      `json:"replace,omitempty"`
}

// transferArchive has a node, which may be this one, import from in or export to out.
func (m *Manager) transferArchive(ctx context.Context, node api.NodeID, req archiveRequest, in io.Reader, out io.Writer) error {
	if node == m.state.ID {
		return m.serveArchive(ctx, req, in, out)
	}

	name := m.state.NameOf(node)
	s, err := m.openArchiveStream(ctx, node)
	if errors.Is(err, multistream.ErrNotSupported[protocol.ID]{}) {
		return api.Errorf(api.NotSupported, "node %s cannot export or import volumes", name).WithHint("upgrade orch on that node")
	}
	if err != nil {
		return api.Errorf(api.NodeUnreachable, "node %s cannot be reached: %v", name, err)
	}
	defer func() { _ = s.Reset() }()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()

	if err := s.Send(req); err != nil {
		return api.Errorf(api.NodeUnreachable, "node %s cannot be reached: %v", name, err)
	}
	_, err = attach.Run(ctx, archiveConn{s}, api.Exec{Stdin: req.Import}, api.ExecClient{Stdin: in, Stdout: out, Stderr: io.Discard})
	if errors.Is(err, attach.ErrBroken) {
		return api.Errorf(api.NodeUnreachable, "lost the connection to node %s before it reported the result", name)
	}
	return err
}

func (m *Manager) openArchiveStream(ctx context.Context, node api.NodeID) (*p2p.Stream, error) {
	if m.tunnels == nil {
		return nil, errors.New("this node has no data connections")
	}
	id, err := m.state.RPC.PeerID(node)
	if err != nil {
		return nil, err
	}
	return m.tunnels.Open(ctx, id, archiveLimits, archiveProtocol)
}

// handleArchiveStreams begins to serve exports and imports for other nodes.
func (m *Manager) handleArchiveStreams() {
	serve := func(ctx context.Context, s *p2p.Stream) error {
		var req archiveRequest
		if err := s.Receive(&req); err != nil {
			return err
		}
		return attach.Serve(ctx, archiveConn{s}, func(ctx context.Context, c api.ExecClient) (api.ExecEnd, error) {
			return api.ExecEnd{}, m.serveArchive(ctx, req, c.Stdin, c.Stdout)
		})
	}
	m.tunnels.Handle(archiveProtocol, p2p.Handler{Streams: p2p.NewStreamLimit(64, 32), Limits: archiveLimits, Serve: serve})
}

// archiveConn implements [attach.Conn]. Its calls fail when the stream is reset.
type archiveConn struct{ stream *p2p.Stream }

func (c archiveConn) Read(context.Context) ([]byte, error) { return c.stream.NextBytes() }

func (c archiveConn) Write(_ context.Context, message []byte) error {
	return c.stream.SendBytes(message)
}
