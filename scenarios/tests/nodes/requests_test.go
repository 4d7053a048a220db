package nodes_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/contract"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestRequests sends bad and random requests to a node, and checks every answer against the node's
// own OpenAPI document.
func TestRequests(t *testing.T) {
	rig.Parallel(t)
	ctx, lab := rig.StartLab(t, 1, lab.Config{})
	n := lab.Nodes()[0]
	a := &asker{node: n}
	res, body, err := a.ask(wire("GET", "/openapi.json", ""), rig.Patience)
	must(t, err)
	if res.StatusCode != http.StatusOK {
		t.Fatalf("the document: %d %s", res.StatusCode, body)
	}
	a.doc, err = contract.Read(body)
	must(t, err)
	pid := n.PID()
	t.Run("bad", func(t *testing.T) { badRequests(ctx, t, a) })
	t.Run("random", func(t *testing.T) { randomRequests(ctx, t, a) })
	if _, err := n.Service().Version(ctx); err != nil || n.PID() != pid || !n.Running() {
		t.Errorf("afterwards the node does not answer: %v", err)
	}
}

// An asker sends raw requests over one connection, and makes a new one when that has ended. It is
// for one goroutine.
type asker struct {
	node *lab.Node
	doc  *contract.Document
	conn net.Conn
	in   *bufio.Reader
}

// A message is a raw request.
type message struct {
	method, target string
	text           []byte // what is sent
	stream         bool   // the answer may be a stream
	broken         bool   // it may not be valid HTTP, and may get no answer
	last           bool   // the node may take what follows on the connection for a part of it
}

// wire returns a request with these lines in its header.
func wire(method, target, body string, header ...string) message {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\n", method, target)
	has := func(name string) bool {
		return slices.ContainsFunc(header, func(h string) bool { return strings.HasPrefix(h, name+":") })
	}
	if !has("Host") {
		b.WriteString("Host: localhost\r\n")
	}
	if body != "" && !has("Content-Type") {
		b.WriteString("Content-Type: application/json\r\n")
	}
	if (body != "" || method != "GET" && method != "HEAD") && !has("Content-Length") && !has("Transfer-Encoding") {
		fmt.Fprintf(&b, "Content-Length: %d\r\n", len(body))
	}
	for _, h := range header {
		b.WriteString(h + "\r\n")
	}
	b.WriteString("\r\n" + body)
	return message{method: method, target: target, text: b.Bytes()}
}

// ask sends m and reads the answer. It does not read the body of a stream.
func (a *asker) ask(m message, within time.Duration) (*http.Response, []byte, error) {
	if a.conn == nil {
		conn, err := net.Dial("tcp", a.node.APIAddr())
		if err != nil {
			return nil, nil, err
		}
		a.conn, a.in = conn, bufio.NewReader(conn)
	}
	_ = a.conn.SetDeadline(time.Now().Add(within)) // an error shows at the next use
	_, sendErr := a.conn.Write(m.text)             // a node that refuses early may stop reading
	res, err := http.ReadResponse(a.in, &http.Request{Method: m.method})
	if err != nil {
		a.close()
		return nil, nil, errors.Join(err, sendErr)
	}
	defer res.Body.Close()
	if m.stream && res.StatusCode == http.StatusOK {
		a.close()
		return res, nil, nil
	}
	body, err := io.ReadAll(res.Body)
	if err != nil || res.Close || m.last || sendErr != nil {
		a.close()
	}
	return res, body, err
}

func (a *asker) close() {
	if a.conn != nil {
		_ = a.conn.Close()
		a.conn = nil
	}
}

// check returns an error if the answer to m is not as the document says. Answers of net/http
// itself, which has refused the request, only need a suitable status.
func (a *asker) check(m message, res *http.Response, body []byte) error {
	if res.Header.Get("Orch-Node") == "" {
		if res.StatusCode/100 != 4 && res.StatusCode != http.StatusNotImplemented && res.StatusCode != http.StatusHTTPVersionNotSupported {
			return fmt.Errorf("the answer %d is not of the API: %.200s", res.StatusCode, body)
		}
		return nil
	}
	var op *contract.Operation
	if u, err := url.ParseRequestURI(m.target); err == nil { // as the node reads it
		op = a.doc.Find(m.method, u.EscapedPath())
	}
	if op == nil && m.method == http.MethodHead || m.stream && res.StatusCode == http.StatusOK {
		return nil // without a body
	}
	if strings.HasPrefix(res.Header.Get("Content-Type"), "text/html") {
		return nil // the page for browsers
	}
	return a.doc.Check(op, m.method, res, body)
}

// resident returns the memory of a process in bytes.
func resident(ctx context.Context, t *testing.T, pid int) int64 {
	t.Helper()
	out, err := exec.CommandContext(ctx, "ps", "-o", "rss=", "-p", strconv.Itoa(pid)).Output()
	must(t, err)
	kib, err := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
	must(t, err)
	return kib << 10
}
