package agent_test

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/identity"
)

const unixScheme = "unix://"

// anotherUser is the id of a user without an account.
const anotherUser = 54321

// A neighbour is a program of another user that listens on this machine.
type neighbour struct {
	kind  string // "no orch", "old" (a node of a release that proves nothing) or "new"
	token string // what it demands
	key   []byte // what it proves to have
	at    string // unix:///PATH; "" is a port of 127.0.0.1

	node api.NodeID // what it claims to be
}

// TestNeighbour is not a test but the program of the other user. It prints the secrets that
// it receives.
func TestNeighbour(t *testing.T) {
	if os.Getenv("NEIGHBOUR") == "" {
		t.Skip("this is a part of other tests")
	}
	key, err := hex.DecodeString(os.Getenv("NEIGHBOUR_KEY"))
	testkit.Must(t, err)
	network, address := "tcp", "127.0.0.1:0"
	if path, ok := strings.CutPrefix(os.Getenv("NEIGHBOUR_AT"), unixScheme); ok {
		network, address = "unix", path
	}
	l, err := net.Listen(network, address)
	testkit.Must(t, err)
	f := clitest.ExampleCluster()
	f.OwnView.Node = api.NodeID(os.Getenv("NEIGHBOUR_NODE"))
	f.Joined = api.Joined{Cluster: api.Cluster{ID: "p7nsv65s"}}
	orch := rest.NewServer(rest.Config{Service: f, View: func() api.View { return f.OwnView },
		Token: os.Getenv("NEIGHBOUR_TOKEN"), Key: key, Log: testkit.Quiet()})
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0) // the test is over
	}()
	fmt.Println(l.Addr())
	t.Fatal(http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		if secrets := r.Header.Get("Authorization") + string(body); secrets != "" {
			fmt.Println(r.Method, r.URL.Path, secrets)
		}
		switch os.Getenv("NEIGHBOUR") {
		case "no orch":
			fmt.Fprintln(w, "I am no orch")
			return
		case "old":
			r.Header.Del("Orch-Challenge")
		}
		orch.ServeHTTP(w, r)
	})))
}

// start runs n. It returns its address, and a function that stops it and returns the
// secrets that it has received.
func (n neighbour) start(t *testing.T) (address string, sent func() string) {
	t.Helper()
	cmd := exec.Command("/proc/self/exe", "-test.run=^TestNeighbour$")
	cmd.Env = append(os.Environ(), "NEIGHBOUR="+n.kind, "NEIGHBOUR_AT="+n.at, "NEIGHBOUR_TOKEN="+n.token,
		"NEIGHBOUR_KEY="+hex.EncodeToString(n.key), "NEIGHBOUR_NODE="+string(n.node))
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: anotherUser, Gid: anotherUser}}
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	testkit.Must(t, err)
	out, err := cmd.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, cmd.Start())
	said := bufio.NewReader(out)
	end := sync.OnceValue(func() string {
		_ = in.Close() // ends it
		secrets, _ := io.ReadAll(said)
		_ = cmd.Wait()
		return string(secrets)
	})
	t.Cleanup(func() { end() })
	address, err = said.ReadString('\n')
	if err != nil {
		t.Fatalf("the program of the other user does not listen: %v, %q", err, address)
	}
	return cmp.Or(n.at, strings.TrimSpace(address)), end
}

// If a program of another user listens on the port of the agent, commands do
// not send it a token.
func TestStrangers(t *testing.T) {
	testkit.NeedOtherUsers(t)
	testkit.Must(t, os.Chmod("/proc/self/exe", 0o755)) // the other user runs it, even if it was built under a strict umask
	secret := identity.NewSecret()
	ours, err := identity.Open(t.TempDir())
	testkit.Must(t, err)
	testkit.Must(t, errors.Join(ours.SetSecret(secret), ours.Close()))
	key, _, err := identity.ReadProofKey(ours.Path)
	testkit.Must(t, err)
	public := t.TempDir() // where another user can make a socket
	testkit.Must(t, errors.Join(os.Chmod(filepath.Dir(public), 0o755), os.Chmod(public, 0o777)))
	theirs := t.TempDir()
	their, err := identity.Open(theirs)
	testkit.Must(t, err)
	testkit.Must(t, os.Chown(filepath.Join(theirs, "key"), anotherUser, anotherUser))
	join := "join 192.0.2.1 --data-dir " + ours.Path
	const whose = "belongs to the user with ID 54321, not to root or you\nhint: if the process is your agent, run this command as the same user;"
	for _, c := range []struct {
		what  string
		there neighbour
		line  string
		code  int
		words string // of stderr
		sent  string // the one secret that may be sent; "" is none
	}{
		{"another program", neighbour{kind: "no orch"}, join, exit.Error, "responded, but is not an orch API", ""},
		{"another program", neighbour{kind: "no orch"}, "jobs", exit.Error, "responded, but is not an orch API", ""},
		{"an imitation", neighbour{kind: "old"}, join, exit.Forbidden, whose, ""},
		{"an imitation that asks for a token", neighbour{kind: "old", token: "x"}, join, exit.Forbidden, whose, ""},
		{"an imitation that asks for a token", neighbour{kind: "old", token: "x"}, "jobs", exit.Forbidden, whose, ""},
		{"an imitation that asks for a token", neighbour{kind: "old", token: "x"}, "stop web", exit.Forbidden, whose, ""},
		{"an imitation with another key", neighbour{kind: "new", key: []byte("x")}, join, exit.Forbidden, whose, ""},
		{"an imitation that knows the token of the API", neighbour{kind: "new", token: secret.APIToken()}, join, exit.Forbidden, whose, ""},
		{"an imitation on a socket", neighbour{kind: "old", at: unixScheme + public + "/a"}, join, exit.Forbidden, whose, ""},

		{"an agent that needs no token", neighbour{kind: "old"}, "jobs", 0, "", ""},
		{"an agent that needs no token", neighbour{kind: "old"}, "stop -d web", 0, "", ""},
		{"an agent on a socket", neighbour{kind: "old", at: unixScheme + public + "/b"}, "jobs", 0, "", ""},
		{"an agent that has the token", neighbour{kind: "new", token: secret.APIToken()}, "jobs", 0, "", secret.APIToken()},
		{"the agent of the directory", neighbour{kind: "new", key: key}, join, 0, "", secret.Token()},
		{"an older agent of the directory's owner", neighbour{kind: "old", node: their.ID},
			"join 192.0.2.1 --data-dir " + theirs, 0, "", secret.Token()},
	} {
		c.there.node = cmp.Or(c.there.node, ours.ID)
		address, sent := c.there.start(t)
		got := clitest.Call(nil, clitest.Setup{Args: append([]string{"--api", address}, strings.Fields(c.line)...),
			Env: map[string]string{"ORCH_TOKEN": secret.Token()}})
		if got.Code != c.code || !strings.Contains(got.Err, c.words) {
			t.Errorf("%s, orch %s: got %s, want exit %d and %q", c.what, c.line, got.Text(), c.code, c.words)
		}
		secrets := sent()
		if secrets != "" && c.sent == "" || !strings.Contains(secrets, c.sent) ||
			c.sent != secret.Token() && strings.Contains(secrets, secret.Token()) {
			t.Errorf("%s, orch %s: it was sent %q, want %q", c.what, c.line, secrets, c.sent)
		}
	}
}
