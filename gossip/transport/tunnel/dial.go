package tunnel

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/exitae337/orchestergo/gossip/transport/fairlimit"
)

const (
	dialTimeout   = 2 * time.Second
	acceptTimeout = 1500 * time.Millisecond // for connecting to a local task; less than dialTimeout, so that the refusal still arrives

	maxTaskID = 255 // bytes
)

// Dial opens a TCP connection to a port of a task on another node. It takes at most 2 s. The error wraps a
// [Refusal] if the other node gave a reason, or if there are too many connections already. user names the client
// for the limit of connections to that node: at the limit, the user with the most is refused, or its oldest
// connection is reset to make room for another user.
func (t *Tunnel) Dial(ctx context.Context, user string, node peer.ID, task string, port uint16) (Conn, error) {
	if len(task) > maxTaskID {
		return nil, fmt.Errorf("cannot connect to task %.80q: the ID must be at most %d bytes", task, maxTaskID)
	}
	held, end := t.dialledTo(node).Begin(context.WithoutCancel(ctx), user)
	if held.Err() != nil {
		return nil, Busy
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	defer context.AfterFunc(held, cancel)()
	s, err := t.dialTask(ctx, node, proxyProtocol, request(task, port))
	if err != nil {
		if held.Err() != nil {
			err = Busy
		}
		end()
		return nil, err
	}
	stop := context.AfterFunc(held, func() { reset(s) })
	return &dialledConn{s, func() { stop(); end() }}, nil
}

// dialledTo returns the limit of the connections to the tasks of a node.
func (t *Tunnel) dialledTo(node peer.ID) *fairlimit.Limit {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.dialled[node] == nil {
		t.dialled[node] = fairlimit.New(maxToNode)
	}
	return t.dialled[node]
}

// dialTask opens a stream to a task of a node. It retries once if the data connection breaks before the response,
// since the connection may have been broken unnoticed.
func (t *Tunnel) dialTask(ctx context.Context, node peer.ID, as protocol.ID, request []byte) (network.Stream, error) {
	for again := false; ; again = true {
		conn, err := t.connect(ctx, node)
		if err != nil {
			return nil, err
		}
		s, err := t.openTaskStream(ctx, conn, as, request)
		if err == nil || again || !conn.IsClosed() || ctx.Err() != nil {
			return s, err
		}
	}
}

// openTaskStream opens a stream on conn, sends the request that names a task and port, and waits for the one-byte
// response.
func (t *Tunnel) openTaskStream(ctx context.Context, conn network.Conn, as protocol.ID, request []byte) (network.Stream, error) {
	s, err := t.hostOf(conn).NewStream(noDial(ctx), conn.RemotePeer(), as)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { interrupt(s) })
	var answer [1]byte
	if _, err = s.Write(request); err == nil {
		_, err = io.ReadFull(s, answer[:])
	}
	inTime := stop()
	if err == nil && inTime && Refusal(answer[0]) == connected {
		return s, nil
	}
	reset(s)
	switch {
	case !inTime:
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			go t.closeIfDead(conn, aliveTimeout)
		}
		return nil, fmt.Errorf("timed out waiting for a response: %w", context.Cause(ctx))
	case err != nil:
		return nil, err
	}
	return nil, Refusal(answer[0])
}

// request returns what a stream begins with: the length of the task's ID, the port and the ID.
func request(task string, port uint16) []byte {
	b := binary.BigEndian.AppendUint16([]byte{byte(len(task))}, port)
	return append(b, task...)
}

func readRequest(r io.Reader) (task string, port uint16, err error) {
	var head [3]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return "", 0, err
	}
	id := make([]byte, head[0])
	_, err = io.ReadFull(r, id)
	return string(id), binary.BigEndian.Uint16(head[1:]), err
}

// dialledConn is a stream to a task that counts against the limit of connections until it is closed or reset.
type dialledConn struct {
	network.Stream
	release func()
}

func (c *dialledConn) Close() error {
	defer c.release()
	return c.Stream.Close()
}

func (c *dialledConn) Reset() error {
	defer c.release()
	return c.Stream.Reset()
}
