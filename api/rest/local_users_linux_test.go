package rest_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// connectAs returns both ends of a connection whose client belongs to uid.
func connectAs(t *testing.T, l net.Listener, uid int) (client *net.TCPConn, server net.Conn) {
	t.Helper()

	// Without a bind, the kernel may choose a port that other connections use too, and no later socket could bind to it.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: l.Addr().(*net.TCPAddr).IP}}

	var conn net.Conn
	var err error
	openAs(t, uid, func() { conn, err = dialer.Dial("tcp", l.Addr().String()) })
	testkit.Must(t, err)
	t.Cleanup(func() { _ = conn.Close() })

	server, err = l.Accept()
	testkit.Must(t, err)
	t.Cleanup(func() { _ = server.Close() })
	return conn.(*net.TCPConn), server
}

func isIncluded(t *testing.T, users rest.LocalUsers, server net.Conn) bool {
	t.Helper()
	return rest.IsFromLocalUser(httptest.NewRequestWithContext(users.Identify(t.Context(), server), http.MethodGet, "/", nil))
}

func TestLocalUsersNeedAnOpenSocket(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(address, func(t *testing.T) {
			l, err := net.Listen("tcp", address)
			if err != nil && address == "[::1]:0" {
				t.Skipf("no IPv6 on loopback: %v", err)
			}
			testkit.Must(t, err)
			defer l.Close()

			for _, c := range []struct {
				what string
				do   func(*net.TCPConn) error
				want bool
			}{
				{"open", func(*net.TCPConn) error { return nil }, true},
				{"closed for writing", (*net.TCPConn).CloseWrite, true},
				{"closed", (*net.TCPConn).Close, false},
			} {
				client, server := connectAs(t, l, os.Geteuid())
				testkit.Must(t, c.do(client))
				equal(t, c.what, isIncluded(t, rest.LocalUsers{}, server), c.want)
			}
		})
	}
}

// A connection that was reset does not get the owner of a later one with the same addresses.
func TestLocalUsersAfterAReset(t *testing.T) {
	l := testkit.Listen(t)
	first, server := connectAs(t, l, os.Geteuid())
	testkit.Must(t, first.SetLinger(0))
	testkit.Must(t, first.Close())

	second, err := (&net.Dialer{LocalAddr: first.LocalAddr()}).Dial("tcp", l.Addr().String())
	testkit.Must(t, err)
	defer second.Close()
	equal(t, "the first connection is included", isIncluded(t, rest.LocalUsers{}, server), false)
}

func TestWhoIsALocalUser(t *testing.T) {
	testkit.NeedOtherUsers(t)
	const nobody, other = 65534, 54321 // the primary group of nobody has the same number

	path := filepath.Join(t.TempDir(), "docker.sock")
	engine, err := net.Listen("unix", path)
	testkit.Must(t, err)
	defer engine.Close()
	local := rest.LocalUsers{DockerHost: "unix://" + path}

	l := testkit.Listen(t)
	for _, c := range []struct {
		what         string
		users        rest.LocalUsers
		owner, group int // of the socket
		mode         os.FileMode
		want         bool
	}{
		{"a member", local, 0, nobody, 0o660, true},
		{"another group", local, 0, other, 0o660, false},
		{"the group root", local, 0, 0, 0o660, false},
		{"a socket for all", local, 0, other, 0o666, false},
		{"a group without access", local, 0, nobody, 0o640, false},
		{"a rootless engine", local, other, nobody, 0o660, false},
		{"a missing socket", rest.LocalUsers{DockerHost: "unix://" + path + "-gone"}, 0, nobody, 0o660, false},
		{"a remote engine", rest.LocalUsers{DockerHost: "tcp://192.0.2.1:2376"}, 0, nobody, 0o660, false},
		{"the caller of sudo", rest.LocalUsers{DockerHost: local.DockerHost, SudoUID: "65534"}, 0, 0, 0o660, true},
		{"another caller of sudo", rest.LocalUsers{DockerHost: local.DockerHost, SudoUID: "54321"}, 0, 0, 0o660, false},
	} {
		testkit.Must(t, os.Chown(path, c.owner, c.group))
		testkit.Must(t, os.Chmod(path, c.mode))
		_, server := connectAs(t, l, nobody)
		equal(t, c.what, isIncluded(t, c.users, server), c.want)
	}
}
