package rest_test

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// heads is the header of the tables. The columns after the uid are those of Linux 6.18. The inode
// of a connection that no program has open is 0.
const heads = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n"

// kernel makes a directory with a table of those rows, as /proc.
func kernel(t *testing.T, rows string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	testkit.Must(t,
		errors.Join(os.Mkdir(filepath.Join(dir, "net"), 0o700), os.WriteFile(filepath.Join(dir, "net", "tcp"), []byte(heads+rows), 0o600)))
	return dir
}

// TestOwnerAmong looks for a connection from 127.0.0.1:48968 to port 47170 in tables of the kernel.
func TestOwnerAmong(t *testing.T) {
	const (
		client   = "  15: 0100007F:BF48 0100007F:B842 01 00000000:00000000 00:00000000 00000000  1000        0 42378 2 0 20 0 0 10 -1\n"
		waiting  = "  62: 0100007F:B842 0100007F:BF48 01 00000000:00000000 00:00000000 00000000     0        0 0 1 0 20 0 0 10 -1\n"
		accepted = "  62: 0100007F:B842 0100007F:BF48 01 00000000:00000000 00:00000000 00000000  1234        0 42380 1 0 20 0 0 10 -1\n"
		exact    = "   4: 0100007F:B842 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1234        0 42377 1 0 100 0 0 10 0\n"
		all      = "   5: 00000000:B842 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1235        0 42376 1 0 100 0 0 10 0\n"
		all6     = "   6: 00000000000000000000000000000000:B842 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000  1236        0 42375 1 0 100 0 0 10 0\n"
		taken6   = "   7: 0000000000000000FFFF00000100007F:B842 0000000000000000FFFF00000100007F:BF48 01 00000000:00000000 00:00000000 00000000  1237        0 42374 1 0 20 0 0 10 -1\n"
		loop6    = "   8: 00000000000000000000000001000000:B842 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000  1238        0 42373 1 0 100 0 0 10 0\n"
		other    = "   9: 0100007F:B843 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1239        0 42372 1 0 100 0 0 10 0\n"
	)
	for _, c := range []struct {
		what, rows, server string
		want               int
		fails              bool
	}{
		{"a listener", client + exact + other, "127.0.0.1:47170", 1234, false},
		{"not accepted yet", exact + waiting + client, "127.0.0.1:47170", 1234, false},
		{"accepted, and another listens now", all + accepted, "127.0.0.1:47170", 1234, false},
		{"accepted, and none listens any more", accepted + client, "127.0.0.1:47170", 1234, false},
		{"the nearest listener", all6 + all + exact + loop6, "127.0.0.1:47170", 1234, false},
		{"for all addresses", all6 + all + loop6, "127.0.0.1:47170", 1235, false},
		{"for both protocols", all6 + loop6, "127.0.0.1:47170", 1236, false},
		{"accepted for both protocols", all6 + taken6, "127.0.0.1:47170", 1237, false},
		{"IPv6", all + all6 + loop6, "[::1]:47170", 1238, false},
		{"IPv6 for all addresses", all + all6, "[::1]:47170", 1236, false},
		{"passed on by the kernel", client + other, "127.0.0.1:47170", 0, false},
		{"closed", client + waiting, "127.0.0.1:47170", 0, true},
	} {
		got, err := rest.OwnerIn(kernel(t, c.rows), c.server, "127.0.0.1:48968")
		if got != c.want || (err != nil) != c.fails {
			t.Errorf("%s: got %d, %v, want %d", c.what, got, err, c.want)
		}
	}
	for _, bad := range []string{"x\n", "0: 0100007F:B842 0100007F 01 0 0 0 1 0 1\n",
		"0: 01:B842 0100007F:1 01 0 0 0 1 0 1\n", "0: 0100007F:B842 0100007F:1 01 0 0 0 x 0 1\n"} {
		if got, err := rest.OwnerIn(kernel(t, bad), "127.0.0.1:47170", "127.0.0.1:48968"); err == nil {
			t.Errorf("%q: got %d, want an error", bad, got)
		}
	}
}

// TestListenerIn parses the output of lsof -Fun.
func TestListenerIn(t *testing.T) {
	const out = "p301\nu501\nn127.0.0.1:7070\nn[::1]:7071\np302\nu0\nn*:7070\np303\nn127.0.0.1:7072\n"
	for server, want := range map[string]int{"127.0.0.1:7070": 501, "[::1]:7071": 501, "[::1]:7070": 0,
		"192.0.2.1:7070": 0, "127.0.0.1:7071": -1, "127.0.0.1:7072": -1, "127.0.0.1:7": -1} {
		if got := rest.ListenerIn(out, server); got != want {
			t.Errorf("%s: got %d, want %d", server, got, want)
		}
	}
}

// openAs calls open, and returns who owns the sockets that it makes: the user uid if the test may act as another user.
func openAs(t *testing.T, uid int, open func()) int {
	t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	testkit.Must(t, unix.Setfsuid(uid))
	open()

	owner, err := unix.SetfsuidRetUid(os.Geteuid()) // the kernel ignores a change that is not allowed, and returns the previous ID
	testkit.Must(t, err)
	return owner
}

// TestOwnerByNetlink finds the owner of real connections, before and after they are accepted.
func TestOwnerByNetlink(t *testing.T) {
	for _, c := range []struct{ network, listen, dial string }{
		{"tcp4", "127.0.0.1:0", "127.0.0.1"},
		{"tcp4", ":0", "127.0.0.2"},
		{"tcp", ":0", "127.0.0.1"},
		{"tcp6", "[::1]:0", "::1"},
	} {
		t.Run(c.network+" "+c.listen, func(t *testing.T) {
			var l net.Listener
			var err error
			owner := openAs(t, 1234, func() { l, err = net.Listen(c.network, c.listen) })
			if err != nil && c.network == "tcp6" {
				t.Skipf("no IPv6 on loopback: %v", err)
			}
			testkit.Must(t, err)
			defer l.Close()
			server := net.JoinHostPort(c.dial, strconv.Itoa(l.Addr().(*net.TCPAddr).Port))
			client, err := net.Dial("tcp", server)
			testkit.Must(t, err)
			defer client.Close()
			check := func(when string, want int) {
				t.Helper()
				if got, err := rest.OwnerByNetlink(server, client.LocalAddr().String()); got != want || err != nil {
					t.Errorf("%s: got %d, %v, want %d", when, got, err, want)
				}
			}
			check("not accepted yet", owner)
			var accepted net.Conn
			owner = openAs(t, 1235, func() { accepted, err = l.Accept() })
			testkit.Must(t, err)
			defer accepted.Close()
			check("accepted", owner)

			nobody := net.JoinHostPort(c.dial, "1")
			if got, err := rest.OwnerByNetlink(server, nobody); err == nil {
				t.Errorf("without a connection: got %d, want an error", got)
			}
			if got, err := rest.OwnerByNetlink(nobody, server); err == nil {
				t.Errorf("without a listener: got %d, want an error", got)
			}
		})
	}
}
