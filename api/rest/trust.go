package rest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/user"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
)

// ErrWithheld is wrapped by the error that a [Client] returns if it refuses to send a token or secret. The server is then either an
// untrusted local process or an HTTPS server whose identity cannot be verified. The error also wraps an [*api.Error] with the code
// Unauthorized, which contains the reason and a hint.
var ErrWithheld = errors.New("the token was not sent")

// trusted defines which servers may receive secrets. Remote plain HTTP servers are always trusted, because the user chose the address and
// the client cannot verify them. For TLS, see checkServer.
type trusted struct {
	users []int  // the uids of users whose programs are trusted
	key   []byte // a program that proves that it has this key is trusted; nil if there is no key
	// fingerprint identifies the key that the cluster's nodes use for their certificates. It may be empty.
	fingerprint string
}

// Trust lets the client also send secrets to processes whose uid is owner, and to servers that prove that they know key. The key is the Key
// field of a node's [Config], and replaces the token in such proofs. Call Trust before the first request.
func (c *Client) Trust(owner int, key []byte) {
	c.trusted.users, c.trusted.key = append(c.trusted.users, owner), key
}

// check returns an error that wraps ErrWithheld unless the server at the other end of conn is
// trusted.
func (t *trusted) check(ctx context.Context, conn net.Conn) error {
	owner, err := ownerOf(ctx, conn)
	if errors.Is(err, errElsewhere) || err == nil && slices.Contains(t.users, owner) {
		return nil
	}
	if checkProof(ctx, conn, t.key) == nil {
		return nil
	}
	at := conn.RemoteAddr()
	if err != nil {
		return withheld("run this command as root",
			"cannot determine who owns the process listening on %s (%v)", at, err)
	}
	name := "the user with ID " + strconv.Itoa(owner)
	if u, err := user.LookupId(strconv.Itoa(owner)); err == nil {
		name = "the user " + u.Username
	}
	return withheld(
		"if the process is your agent, run this command as the same user; with an API token, you can also put https:// before the "+
			"address. Otherwise stop the process or give your agent another port",
		"the process listening on %s belongs to %s, not to root or you", at, name)
}

func withheld(hint, format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrWithheld, api.Errorf(api.Unauthorized, format, args...).WithHint("%s", hint))
}
