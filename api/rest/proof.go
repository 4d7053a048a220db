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

// Before a client sends a secret, it can make the server prove that it has a key. The client sends
// GET /healthz with a challenge, and the server answers with a proof for each key that it has.
const (
	headerChallenge = "Orch-Challenge" // a random text, another one for each request
	headerProof     = "Orch-Proof"     // one or more proofs in hexadecimal, separated by ", "
)

// maxChallenge is how many bytes a challenge can have.
const maxChallenge = 128

// errUnproven is the error if a server does not prove that it has the key.
var errUnproven = errors.New("the server did not prove that it has the token's key")

// proofOf returns the proof that one has key, for a challenge on the connection that between describes. Since it is bound to the
// connection, a man in the middle cannot pass on the proof of a node as its own.
func proofOf(key []byte, challenge, between string) string {
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "orch proof\n%s\n%s", challenge, between)
	return hex.EncodeToString(mac.Sum(nil))
}

// between describes a connection by its two addresses or, if it is encrypted, by a secret that only its two ends have.
func between(server, client string, secure *tls.ConnectionState) (string, error) {
	if secure == nil {
		return fmt.Sprintf("%s\n%s", addrPort(server), addrPort(client)), nil
	}
	secret, err := secure.ExportKeyingMaterial("EXPORTER-orch-proof", nil, 32)
	return hex.EncodeToString(secret), err
}

// prove adds to the response header h, if r has a challenge, the proofs that this server has its key and its token.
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

// checkProof makes the server at the other end of conn prove that it has key. Nothing must have
// been sent over conn before. Afterwards it can be used like a new connection.
func checkProof(ctx context.Context, conn net.Conn, key []byte) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return checkProofUntil(ctx, conn, key)
}

// checkProofUntil is checkProof with the deadline of ctx, which must have one.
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
