package rest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/coder/websocket"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/attach"
)

var attachTask = route{
	id: "attachTask", method: "GET", path: pathExec,
	rights: rights{read: no, deploy: insideJob},
	media:  textOnly, status: http.StatusSwitchingProtocols, handle: (*Server).attach,
	fails: append(slices.Clone(execErrors), api.BadRequest),
	about: "run a command over a WebSocket, with input, a terminal and signals; browsers send orch-exec and a code from " +
		"/v1/session/code as subprotocols",
}

// execProtocol is the WebSocket subprotocol that the server selects. Browsers offer it together with a sign-in code.
const execProtocol = "orch-exec"

// attach runs a command over a WebSocket. The first message contains the command; see package attach for the rest of the protocol. Errors
// are sent as messages, because the HTTP status is sent before the command is known.
func (s *Server) attach(w http.ResponseWriter, r *http.Request) error {
	if r.Method == http.MethodHead {
		return s.logsHead(r, []string{pathName(r)}, &lineWriter{w: w})
	}
	if r.Header.Get("Upgrade") == "" {
		return api.Errorf(api.BadRequest, "this path requires a WebSocket").WithHint("to run a command without input, use POST")
	}
	ctx, done, err := s.beginStream(r, http.NewResponseController(w))
	if err != nil {
		return err
	}
	defer done()
	_, coded := socketCode(r) // with a code, callerOf has checked the origin, which differs from Host behind a proxy
	conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{execProtocol}, InsecureSkipVerify: coded})
	if err != nil {
		return nil // Accept has written the error response
	}
	defer func() { _ = conn.CloseNow() }()
	conn.SetReadLimit(maxBody)
	first, cancel := context.WithTimeout(ctx, bodyTimeout)
	defer cancel()
	_, command, err := conn.Read(first)
	if err != nil {
		return nil // the client disconnected
	}
	conn.SetReadLimit(attach.MaxMessage)

	socket := &webSocket{Conn: conn}

	// Cancelling a read closes the WebSocket, so a client that loses its rights has to get the reason first.
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() {
		socket.sendRefusal(serving, context.Cause(ctx))
		stopServing()
	})

	err = attach.Serve(serving, socket, func(ctx context.Context, c api.ExecClient) (_ api.ExecEnd, err error) {
		var e api.Exec
		defer func() {
			if api.CodeOf(err) == api.Forbidden {
				auditBody(r, &e)
				auditOf(r).status = http.StatusForbidden
			}
		}()
		if err := cmp.Or(decode(command, &e), e.Validate(), api.CallerOf(ctx).MayExec(e)); err != nil {
			return api.ExecEnd{}, err
		}
		c.Name = clientName(r)
		return s.cfg.Service.Exec(ctx, pathName(r), e, c)
	})
	s.cfg.Log.WithError(err).WithField("task", pathName(r)).Debug("exec WebSocket closed")
	return nil
}

// webSocket adapts a WebSocket to attach.Conn. It sends JSON in text messages so that clients can distinguish JSON from output.
type webSocket struct {
	*websocket.Conn
	message bytes.Buffer // the last one that was read
}

// Read implements attach.Conn.
func (s *webSocket) Read(ctx context.Context) ([]byte, error) {
	_, r, err := s.Reader(ctx)
	if err != nil {
		return nil, err
	}

	s.message.Reset()
	_, err = s.message.ReadFrom(r)
	return s.message.Bytes(), err
}

// Write implements attach.Conn.
func (s *webSocket) Write(ctx context.Context, message []byte) error {
	kind := websocket.MessageBinary
	if len(message) > 0 && message[0] == '{' {
		kind = websocket.MessageText
	}
	return s.Conn.Write(ctx, kind, message)
}

// sendRefusal sends the cause of a cancellation as the command's result, if it is an API error.
func (s *webSocket) sendRefusal(ctx context.Context, cause error) {
	refusal, ok := errors.AsType[*api.Error](cause)
	if !ok {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, endGrace)
	defer cancel()
	message, _ := json.Marshal(attach.Note{Error: refusal})
	_ = s.Write(ctx, message) // the connection closes either way
}

// roundTrip adapts a function to http.RoundTripper.
type roundTrip func(*http.Request) (*http.Response, error)

// RoundTrip implements http.RoundTripper.
func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// openWebSocket opens a WebSocket on rt. The caller must close the connection.
func (c *Client) openWebSocket(ctx context.Context, rt route, q request) (*websocket.Conn, error) {
	var refused error // more specific than the error from Dial
	handshake := func(r *http.Request) (res *http.Response, _ error) {
		q.upgrade = r.Header
		res, refused = rt.send(r.Context(), c, q)
		return res, refused
	}
	//nolint:bodyclose // the body is the connection
	conn, _, err := websocket.Dial(ctx, "ws://node", &websocket.DialOptions{HTTPClient: &http.Client{Transport: roundTrip(handshake)}})
	return conn, cmp.Or(refused, err)
}

// Exec implements api.Service. It uses a WebSocket.
func (c *Client) Exec(ctx context.Context, name string, e api.Exec, x api.ExecClient) (api.ExecEnd, error) {
	command, err := json.Marshal(e)
	if err != nil {
		return api.ExecEnd{}, fmt.Errorf("cannot encode the command: %w", err)
	}
	conn, err := c.openWebSocket(ctx, attachTask, request{name: name})
	if err != nil {
		return api.ExecEnd{}, err
	}
	defer func() { _ = conn.CloseNow() }()
	conn.SetReadLimit(attach.MaxMessage)
	socket := &webSocket{Conn: conn}
	if err := socket.Write(ctx, command); err != nil {
		return api.ExecEnd{}, fmt.Errorf("cannot send the command: %w", err)
	}
	end, err := attach.Run(ctx, socket, e, x)
	if err == nil {
		_ = conn.Close(websocket.StatusNormalClosure, "")
	}
	return end, err
}
