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

// ErrWithheld is wrapped by the error of a Client that did not send a token, because the server is
// a program on this machine that may belong to anybody. The error also wraps an *api.Error with the
// code Unauthorized, which says whose program it is and what to do.
var ErrWithheld = errors.New("the token was not sent")

// trusted says which servers on this machine can get secrets. Servers on other machines always can:
// the user gave their address, and the client cannot find out more about them.
type trusted struct {
	users []int  // the uids of users whose programs are trusted
	key   []byte // a program that proves that it has this key is trusted; nil if there is no key
	// fingerprint is that of the key with which the nodes of the cluster make their certificates, or "".
	fingerprint string
}

// Trust makes the client send secrets also to programs of the user with the uid owner, and to
// programs that prove that they have key, which is the Key in the [Config] of a node. This replaces
// the proof that they have the token. Call Trust before the first request.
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
		return withheld("run this command as root, or restart the agent with this version of orch",
			"cannot determine who owns the process listening on %s (%v)", at, err)
	}
	name := "the user with ID " + strconv.Itoa(owner)
	if u, err := user.LookupId(strconv.Itoa(owner)); err == nil {
		name = "the user " + u.Username
	}
	return withheld(
		"if the process is your agent, run this command as the same user or upgrade the agent; otherwise stop the process or give "+
			"your agent another port",
		"the process listening on %s belongs to %s, not to root or you", at, name)
}

func withheld(hint, format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrWithheld, api.Errorf(api.Unauthorized, format, args...).WithHint("%s", hint))
}
