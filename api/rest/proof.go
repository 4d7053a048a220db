package rest

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Before sending a secret, a client can require the server to prove that it knows a key. The client sends a challenge in GET /healthz, and
// the server responds with a proof for each of its keys.
const (
	headerChallenge = "Orch-Challenge" // a random string, unique to each request
	headerProof     = "Orch-Proof"     // one or more proofs in hexadecimal, separated by ", "
)

// maxChallenge is the maximum size of a challenge in bytes.
const maxChallenge = 128

// errUnproven indicates that the server did not prove that it knows the key.
var errUnproven = errors.New("the server did not prove that it has the token's key")

// proofOf returns the proof of key for a challenge. The between argument binds the proof to one connection, so a man in the middle cannot
// relay a node's proof.
func proofOf(key []byte, challenge, between string) string {
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "orch proof\n%s\n%s", challenge, between)
	return hex.EncodeToString(mac.Sum(nil))
}

// between identifies a connection by its two addresses or, with TLS, by keying material that only its two ends know.
func between(server, client string, secure *tls.ConnectionState) (string, error) {
	if secure == nil {
		return fmt.Sprintf("%s\n%s", addrPort(server), addrPort(client)), nil
	}
	secret, err := secure.ExportKeyingMaterial("EXPORTER-orch-proof", nil, 32)
	return hex.EncodeToString(secret), err
}

// prove responds to the challenge in r, if any, by adding proofs of the server's key and token to h.
func (s *Server) prove(h http.Header, r *http.Request) {
	challenge := r.Header.Get(headerChallenge)
	server, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr) // the ends of a Unix socket have no addresses
	if challenge == "" || len(challenge) > maxChallenge || !ok {
		return
	}
	ends, err := between(server.String(), r.RemoteAddr, r.TLS)
	if err != nil { // the client has a version of TLS that is too old
		return
	}
	var proofs []string
	for _, key := range [][]byte{s.cfg.Key, []byte(s.cfg.Token)} {
		if len(key) > 0 {
			proofs = append(proofs, proofOf(key, challenge, ends))
		}
	}
	h.Set(headerProof, strings.Join(proofs, ", "))
}

// checkProof challenges the server to prove that it knows key. The connection must be unused, and can carry normal requests afterwards.
func checkProof(ctx context.Context, conn net.Conn, key []byte) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return checkProofUntil(ctx, conn, key)
}

// checkProofUntil is like checkProof, but uses the deadline of ctx, which must be set.
func checkProofUntil(ctx context.Context, conn net.Conn, key []byte) error {
	if len(key) == 0 {
		return errUnproven
	}
	until, _ := ctx.Deadline()
	if err := conn.SetDeadline(until); err != nil {
		return err
	}
	challenge := rand.Text()
	if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: localhost\r\n%s: %s\r\n\r\n",
		pathHealth, headerChallenge, challenge); err != nil {
		return err
	}
	answer := bufio.NewReader(conn)
	res, err := http.ReadResponse(answer, nil)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if _, err := io.Copy(io.Discard, io.LimitReader(res.Body, maxProblem)); err != nil {
		return err
	}
	var secure *tls.ConnectionState
	if c, ok := conn.(*tls.Conn); ok {
		state := c.ConnectionState()
		secure = &state
	}
	ends, err := between(conn.RemoteAddr().String(), conn.LocalAddr().String(), secure)
	if err != nil {
		return err
	}
	want := proofOf(key, challenge, ends)
	proven := slices.ContainsFunc(strings.Split(res.Header.Get(headerProof), ", "), func(proof string) bool {
		return hmac.Equal([]byte(proof), []byte(want))
	})
	if !proven || res.Close || answer.Buffered() > 0 {
		return errUnproven
	}
	return conn.SetDeadline(time.Time{})
}
