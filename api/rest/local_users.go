package rest

import (
	"context"
	"io/fs"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// LocalUserHint is the hint of the Unauthorized error for a user of the node's own host who has sent no token.
const LocalUserHint = "run the command with sudo, or join the group that owns Docker's socket (docker). " +
	"Or send an API token in ORCH_TOKEN or in the header Authorization: Bearer TOKEN; " +
	"to create one, run: sudo orch api-token create NAME --role ROLE"

// headerProxies marks a request that a proxy of orch has forwarded (RFC 8586). The proxy of domains sets it too.
const headerProxies = "Cdn-Loop"

// LocalUsers are the users of this host who need no token on loopback, because they could read the cluster secret anyway: root, the
// user of this process, and the group that owns Docker's socket.
type LocalUsers struct {
	DockerHost string // as in DOCKER_HOST; "" is the default socket
	SudoUID    string // as in SUDO_UID; if this process runs as root, that user is included
}

// localKey is the context key for a func() bool that reports whether the client of a connection is one of the LocalUsers.
type localKey struct{}

// Identify is the ConnContext of an http.Server on loopback. It looks up the client once for each connection; see [IsFromLocalUser].
// The client of anything but a *net.TCPConn stays unknown.
func (u LocalUsers) Identify(ctx context.Context, conn net.Conn) context.Context {
	// The lookup starts at once, because a socket has no owner after the client has closed it.
	lookUp := sync.OnceValues(func() (socket, error) { return clientOf(ctx, conn) })
	go func() { _, _ = lookUp() }()

	return context.WithValue(ctx, localKey{}, sync.OnceValue(func() bool {
		client, err := lookUp()
		return err == nil && u.include(client)
	}))
}

// include reports whether the owner of a client's socket is one of u.
func (u LocalUsers) include(client socket) bool {
	self := os.Geteuid()
	if client.uid == 0 || client.uid == self || self == 0 && strconv.Itoa(client.uid) == u.SudoUID {
		return true
	}

	gid, ok := u.dockerGroup()
	return ok && isInGroup(client, gid)
}

// dockerGroup returns the group that may use the socket of a local engine that runs as root. The group of a rootless engine does not
// count: that socket is in a directory that only its owner can enter.
func (u LocalUsers) dockerGroup() (gid int, ok bool) {
	path, isLocal := strings.CutPrefix(u.DockerHost, "unix://")
	if u.DockerHost == "" {
		path, isLocal = "/var/run/docker.sock", true
	}
	if !isLocal {
		return 0, false
	}

	info, err := os.Stat(path)
	if err != nil {
		return 0, false
	}
	const groupWrites = 0o020
	owner := info.Sys().(*syscall.Stat_t)
	return int(owner.Gid), info.Mode().Type() == fs.ModeSocket && owner.Uid == 0 && info.Mode()&groupWrites != 0
}

// IsFromLocalUser reports whether [LocalUsers.Identify] has found that r comes from one of its users.
func IsFromLocalUser(r *http.Request) bool {
	isIncluded, ok := r.Context().Value(localKey{}).(func() bool)
	return ok && isIncluded()
}

// overLoopback reports whether r arrived at an API that identifies local users.
func overLoopback(r *http.Request) bool { return r.Context().Value(localKey{}) != nil }

// MarkForwarded makes the node require a token for a request that a proxy forwards, whoever runs the proxy.
func MarkForwarded(h http.Header) { h.Add(headerProxies, "orch") }

// RequireSession makes the node refuse a forwarded request unless it has a browser's session or sign-in code. Unlike [MarkForwarded],
// it does not depend on the node's version.
func RequireSession(r *http.Request) {
	if !isOfBrowser(bearer(r)) {
		r.Header.Set("Authorization", "Bearer "+codePrefix)
	}
}
