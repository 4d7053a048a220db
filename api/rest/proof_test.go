package rest_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/exitae337/orchestergo/api/rest"
)

// relay returns the address of a program that forwards connections to the server at to.
func relay(t *testing.T, to string) string {
	return accepting(t, func(near net.Conn) {
		far, err := net.Dial("tcp", to)
		if err != nil {
			near.Close()
			return
		}
		go func() { _, _ = io.Copy(far, near); far.Close() }()
		go func() { _, _ = io.Copy(near, far); near.Close() }()
	})
}

// TestProof checks that a server can prove that it has a key, and that nobody can use the proof of
// another server.
func TestProof(t *testing.T) {
	key := []byte("of the node")
	with := serve(t, newFake(), func(c *rest.Config) { c.Key, c.Token = key, "s3cret" }).Listener.Addr().String()
	without := serve(t, newFake(), nil).Listener.Addr().String()
	for _, c := range []struct {
		what, at string
		key      []byte
		want     bool
	}{
		{"the key", with, key, true},
		{"the token", with, []byte("s3cret"), true},
		{"another key", with, []byte("another"), false},
		{"no key", with, nil, false},
		{"a server without keys", without, key, false},
		{"a program in the middle", relay(t, with), key, false},
		{"another program", answering(t, "HTTP/1.1 200 OK\r\nContent-Length: 3\r\nOrch-Proof: , \r\n\r\nok\n"), key, false},
		{"another protocol", answering(t, "220 mail\r\n"), key, false},
	} {
		conn, err := net.Dial("tcp", c.at)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if err := rest.CheckProof(t.Context(), conn, c.key); (err == nil) != c.want {
			t.Errorf("%s: got %v, want a proof: %v", c.what, err, c.want)
		}
		if !c.want {
			continue
		}
		fmt.Fprint(conn, "GET /v1/jobs HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer s3cret\r\n\r\n")
		res, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || res.StatusCode != 200 {
			t.Errorf("%s: a request on the same connection: got %v, %v", c.what, res, err)
			continue
		}
		res.Body.Close()
	}
}

// TestAJoinTokenIsNoBearer checks that a client does not send a join token that it got by mistake.
func TestAJoinTokenIsNoBearer(t *testing.T) {
	sent := make(chan string, 1)
	h := newServer(newFake()).HTTP()
	orch := h.Handler
	h.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent <- r.Header.Get("Authorization")
		orch.ServeHTTP(w, r)
	})
	srv := startServer(t, h)
	for _, token := range []string{"orch-join-1-abc", "\ufefforch-join-1-abc", `ORCH_TOKEN="Orch-Join-1-abc"`} {
		_, err := dial(t, token, srv.URL).Jobs(t.Context())
		equal(t, "error", err, nil)
		equal(t, "sent for "+token, <-sent, "")
	}
}
