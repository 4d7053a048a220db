package tunnel

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/testkit"
)

// FuzzTaskRequest checks that reading a request takes just its bytes from a stream: the rest is for the task.
func FuzzTaskRequest(f *testing.F) {
	f.Add(append(request("web.0@1", 8080), "GET / HTTP/1.1"...))
	f.Add(request(strings.Repeat("x", maxTaskID), 65535))
	f.Add(request("", 0))
	f.Add([]byte{200, 0, 80, 'w'})
	f.Fuzz(func(t *testing.T, b []byte) {
		r := bytes.NewBuffer(b)
		task, port, err := readRequest(r)
		if got := append(request(task, port), r.Bytes()...); err == nil && !bytes.Equal(got, b) {
			t.Errorf("the request for port %d of %q and the rest are %q, want %q", port, task, got, b)
		}
	})
}

// bufferStream is a stream that reads and writes a buffer.
type bufferStream struct {
	network.Stream
	buf *bytes.Buffer
}

func (s bufferStream) Read(b []byte) (int, error)  { return s.buf.Read(b) }
func (s bufferStream) Write(b []byte) (int, error) { return s.buf.Write(b) }

// FuzzDatagrams checks that a session passes on every whole datagram unchanged, and no part of one.
func FuzzDatagrams(f *testing.F) {
	f.Add([]byte("\x00\x08hits:1|c\x00\x00\x00\x01x"))
	f.Add([]byte("\x00\x01a\xff\xffcut off"))
	f.Add([]byte{0})
	f.Fuzz(func(t *testing.T, b []byte) {
		var sent bytes.Buffer
		from, to := streamSession{bufferStream{buf: bytes.NewBuffer(b)}}, streamSession{bufferStream{buf: &sent}}
		for d, err := from.Receive(); err == nil; d, err = from.Receive() {
			testkit.Must(t, to.Send(d))
		}
		rest, ok := bytes.CutPrefix(b, sent.Bytes())
		if !ok || len(rest) >= 2 && len(rest)-2 >= int(rest[0])<<8+int(rest[1]) {
			t.Errorf("passed on %q, want the whole datagrams of %q", sent.Bytes(), b)
		}
	})
}

// FuzzHello checks that no change of a hello makes it prove something that its node has not signed.
func FuzzHello(f *testing.F) {
	key, _, err := crypto.GenerateEd25519Key(bytes.NewReader(bytes.Repeat([]byte{1}, 32)))
	testkit.Must(f, err)
	node, err := peer.IDFromPrivateKey(key)
	testkit.Must(f, err)
	const own, other peer.ID = "its data host", "another host"
	signature, err := key.Sign(signed(own))
	testkit.Must(f, err)
	for _, h := range []hello{{node.String(), signature}, {peer.ToCid(node).String(), signature}, {node.String(), nil}, {"Qm", signature}} {
		b, err := json.Marshal(h)
		testkit.Must(f, err)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var h hello
		if json.Unmarshal(b, &h) != nil {
			return
		}
		if got, err := h.verify(own); err == nil && got != node {
			t.Errorf("the host belongs to %s, want %s or an error", got, node)
		}
		if got, err := h.verify(other); err == nil {
			t.Errorf("another host belongs to %s, want an error", got)
		}
	})
}
