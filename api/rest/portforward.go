package rest

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/coder/websocket"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/internal/optional"
)

var portParam = parameter{name: "port", schema: schema{Type: "integer", Minimum: new(1), Maximum: 65535},
	about: "the TCP port of the task"}

var portForwarder = optional.Interface[taskDialer]{Missing: "this server does not support port forwarding"}

var forwardPort = route{
	id: "forwardPort", method: "GET", path: "/v1/tasks/{id}/port-forward",
	rights: rights{read: no, deploy: insideJob},
	query:  []parameter{portParam, dryRunParam},
	media:  textOnly, status: http.StatusSwitchingProtocols, handle: (*Server).forward,
	fails: append(slices.Clone(execErrors), api.BadRequest, api.NotSupported),
	about: "a WebSocket that carries one TCP connection to a port of a task, or of any task of a job",
}

// A taskDialer is a Service that connects to ports of tasks, as that of a node does.
type taskDialer interface {
	// DialTask connects to a TCP port of a task, or of a task of a job. The result has the method CloseWrite.
	DialTask(ctx context.Context, name string, port uint16, client string) (io.ReadWriteCloser, error)
	// MayDialTask returns the errors of DialTask that do not depend on the port, and connects to nothing.
	MayDialTask(ctx context.Context, name string) error
}

// forward connects to a port of a task, and then makes a WebSocket of the request. So a failure to connect is answered like any other.
// A dry run connects to nothing, and closes the WebSocket at once.
func (s *Server) forward(w http.ResponseWriter, r *http.Request) error {
	if r.Method == http.MethodHead {
		return s.logsHead(r, []string{pathName(r)}, &lineWriter{w: w})
	}
	port, err := strconv.ParseUint(r.URL.Query().Get("port"), 10, 16)
	if err != nil || port == 0 {
		return api.Errorf(api.BadQuery, "the parameter port must be a number from 1 to 65535")
	}
	dry, err := boolParameter(r.URL.Query(), "dry_run")
	if err != nil {
		return err
	}
	if r.Header.Get("Upgrade") == "" {
		return api.Errorf(api.BadRequest, "this path requires a WebSocket").WithHint("to forward a port, use orch port-forward")
	}
	dialer, err := portForwarder.Of(s.cfg.Service)
	if err != nil {
		return err
	}
	ctx, done, err := s.beginStream(r, http.NewResponseController(w))
	if err != nil {
		return err
	}
	defer done()
	var task io.ReadWriteCloser
	if dry {
		err = dialer.MayDialTask(ctx, pathName(r))
	} else {
		task, err = dialer.DialTask(ctx, pathName(r), uint16(port), clientName(r))
	}
	if err != nil {
		return err
	}
	socket, err := websocket.Accept(w, r, nil) // authenticate has checked the origin, and this checks it again
	switch {
	case err != nil && task != nil: // it has answered
		resetConn(task)
	case err != nil:
	case dry:
		_ = socket.Close(websocket.StatusNormalClosure, "") // if it fails, the client is gone
	default:
		err = relayConn(ctx, socket, task.(halfCloser))
		s.cfg.Log.WithError(err).WithField("task", pathName(r)).Debug("forwarded connection closed")
	}
	return nil
}

// ForwardPort connects conn to a TCP port of a task ("db.0"), of an attempt ("db.0@2"), or of a task of a job ("db"), on whichever node
// that runs. It needs the rights of Exec. While tasks are replaced, it waits for up to ten seconds.
//
// ForwardPort returns nil when both directions have ended, or conn has broken. One direction can end before the other. If there is
// no connection to the task, if that breaks, or if ctx ends, conn is reset. It is closed in any case.
func (c *Client) ForwardPort(ctx context.Context, name string, port uint16, conn *net.TCPConn) error {
	socket, err := c.openForward(ctx, name, port, false)
	if err != nil {
		resetConn(conn)
		return err
	}
	return relayConn(ctx, socket, conn)
}

// CheckForward returns the error that [Client.ForwardPort] would return whatever the tasks listen on. It connects to no task, since
// some programs, such as debuggers, take only one connection. It fails with NotSupported if the node runs an older orch.
func (c *Client) CheckForward(ctx context.Context, name string, port uint16) error {
	socket, err := c.openForward(ctx, name, port, true)
	if err == nil {
		_ = socket.Close(websocket.StatusNormalClosure, "") // the node has answered
	}
	return err
}

func (c *Client) openForward(ctx context.Context, name string, port uint16, dry bool) (*websocket.Conn, error) {
	q := url.Values{"port": {strconv.Itoa(int(port))}}
	if dry {
		q.Set("dry_run", "true")
	}
	socket, err := c.openWebSocket(ctx, forwardPort, request{name: name, query: q})
	if api.CodeOf(err) == api.NotFound {
		return nil, api.Errorf(api.NotSupported, "the node at %s runs an older version of orch without port forwarding", c.Address()).
			WithHint("upgrade that node, or select an upgraded node with --api; the task's node needs no upgrade")
	}
	return socket, err
}
