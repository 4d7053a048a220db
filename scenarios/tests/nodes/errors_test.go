package nodes_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestStartErrors starts agents that cannot work. Each must end with an error that says why.
func TestStartErrors(t *testing.T) {
	rig.Parallel(t)
	ctx, l := rig.StartLab(t, 1, lab.Config{})
	first := l.Nodes()[0]
	token, err := l.TokenFile(ctx)
	must(t, err)
	_, other := rig.StartLab(t, 1, lab.Config{})
	otherToken, err := other.TokenFile(ctx)
	must(t, err)

	t.Run("wrong token", func(t *testing.T) {
		base := freeBlock(t)
		const hint = "hint: to print the correct token, run on a node of that cluster: orch token"
		wants(ctx, t, l, []string{"wrong token", hint}, "join", first.GossipAddr(),
			"--token-file", otherToken, "--data-dir", t.TempDir(), "--ports", base)
	})
	t.Run("no token at all", func(t *testing.T) {
		empty := filepath.Join(t.TempDir(), "token")
		must(t, os.WriteFile(empty, nil, 0o600))
		wants(ctx, t, l, []string{"token"}, "join", first.GossipAddr(),
			"--token-file", empty, "--data-dir", t.TempDir(), "--ports", freeBlock(t))
	})
	t.Run("unreachable peer", func(t *testing.T) {
		const closed = "127.0.0.1:1"
		wants(ctx, t, l, []string{closed}, "join", closed, "--token-file", token, "--data-dir", t.TempDir(), "--ports", freeBlock(t))
	})
	t.Run("peer port closed", func(t *testing.T) {
		const closed = "127.0.0.1:1"
		at := gossipOnly(t, token, 1)
		wants(ctx, t, l, []string{closed, "peer port"}, "join", at, "--token-file",
			token, "--data-dir", t.TempDir(), "--ports", freeBlock(t))
	})
	for offset, flag := range []string{"--api", "--gossip-port", "--peer-port"} {
		t.Run("port of "+flag+" in use", func(t *testing.T) {
			base := freeBlock(t)
			n, err := strconv.Atoi(base)
			must(t, err)
			port := strconv.Itoa(n + offset)
			listener, err := net.Listen("tcp", "127.0.0.1:"+port)
			must(t, err)
			defer listener.Close()
			wants(ctx, t, l, []string{port, "in use", flag}, "start", "--data-dir", t.TempDir(), "--ports", base)
		})
	}
	t.Run("join after a start that came to nothing", func(t *testing.T) {
		const closed = "127.0.0.1:1"
		dir, base := t.TempDir(), freeBlock(t)
		listener, err := net.Listen("tcp", "127.0.0.1:"+base)
		must(t, err)
		wants(ctx, t, l, []string{"in use"}, "start", "--data-dir", dir, "--ports", base)
		must(t, listener.Close())
		wants(ctx, t, l, []string{closed}, "join", closed, "--token-file", token, "--data-dir", dir, "--ports", base)
	})
	t.Run("data directory in use", func(t *testing.T) {
		wants(ctx, t, l, []string{first.DataDir, "in use"}, "start", "--data-dir", first.DataDir, "--ports", freeBlock(t))
	})
	t.Run("join at the ports of another directory's agent", func(t *testing.T) {
		base := strconv.Itoa(first.Base)
		wants(ctx, t, l, []string{base, "in use", "--ports"}, "join", other.Nodes()[0].GossipAddr(),
			"--token-file", otherToken, "--data-dir", t.TempDir(), "--ports", base)
	})
	t.Run("unknown driver", func(t *testing.T) {
		wants(ctx, t, l, []string{"warp"}, "start", "--data-dir", t.TempDir(), "--ports", freeBlock(t), "--drivers", "warp")
	})
}

// gossipOnly runs a member of the cluster that takes part only in gossip. It advertises a peer port
// at which nothing listens. gossipOnly returns its gossip address.
func gossipOnly(t *testing.T, tokenFile string, peerPort int) string {
	t.Helper()
	secret, err := identity.ParseToken(strings.TrimSpace(testkit.Read(t, tokenFile)))
	must(t, err)
	dir, err := identity.Open(t.TempDir())
	must(t, err)
	defer dir.Close()
	m, err := presence.New(presence.Config{
		ID: string(dir.ID), Boot: "b1", Started: time.Now(), Bind: "127.0.0.1", Advertise: netip.MustParseAddr("127.0.0.1"),
		PeerPort: peerPort, Key: secret.GossipKey(), Profile: presence.ProfileFast, Log: testkit.Quiet(),
		Tags: map[string]string{"r": "2"}, // nodes of the first release have no such tag
	})
	must(t, err)
	must(t, m.Open(t.Context()))
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- m.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		<-ended
		must(t, m.Close())
	})
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(m.GossipPort()))
}

// TestCorruptStore damages the data file of a node in several ways. The agent keeps the file, and says
// that its table is lost. A backup that is put back has the job.
func TestCorruptStore(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx, lab := rig.StartLab(t, 1, lab.Config{})
	n := lab.Nodes()[0]
	rig.Submit(ctx, t, n, rig.Sleeper("web", 1))
	must(t, lab.KillHost(ctx, n))
	store := storeOf(t, n.DataDir)
	whole, err := os.ReadFile(store)
	must(t, err)
	damage := map[string][]byte{
		"text":      []byte(strings.Repeat("this is no store\n", 1000)),
		"cut short": whole[:3*os.Getpagesize()+7], // the end may have nothing in it yet
		"zeroed":    make([]byte, len(whole)),
		"scrambled": scramble(whole),
	}
	idle() // orch check looks for a quarter of a minute each time
	for name, content := range damage {
		t.Run(name, func(t *testing.T) {
			must(t, os.WriteFile(store, content, 0o600))
			must(t, lab.Restart(ctx, n))
			out, err := lab.Orch(ctx, "check", "--api", n.APIAddr())
			must(t, errors.Join(err, lab.KillHost(ctx, n)))
			if out.Code == 0 || !strings.Contains(out.Stdout+out.Stderr, "table.lost") {
				t.Errorf("orch check ends with %d, and says %s%s; want a failure that names table.lost", out.Code, out.Stdout, out.Stderr)
			}
			kept, _ := filepath.Glob(store + ".damaged-*")
			if !slices.ContainsFunc(kept, func(path string) bool { b, _ := os.ReadFile(path); return bytes.Equal(b, content) }) {
				t.Errorf("the damaged store is none of %q: somebody might have wanted to mend it", kept)
			}
		})
	}
	must(t, os.WriteFile(store, whole, 0o600))
	must(t, lab.Restart(ctx, n))
	rig.Settle(ctx, t, lab, "web", 1, rig.Patience)
}

// wants runs orch, which must fail with these words in its error. It adds
// flags that keep the agent on the loopback interface.
func wants(ctx context.Context, t *testing.T, lab *lab.Lab, words []string, args ...string) {
	t.Helper()
	args = append(args, "--bind", "127.0.0.1", "--advertise", "127.0.0.1", "--profile", "fast")
	if !strings.Contains(strings.Join(args, " "), "--drivers") {
		args = append(args, "--drivers", "process")
	}
	limit, cancel := context.WithTimeout(ctx, rig.Patience)
	defer cancel()
	out, err := lab.Orch(limit, args...)
	if err != nil {
		t.Fatalf("orch %s: %v", strings.Join(args, " "), err)
	}
	t.Logf("exit code %d after %s: %s", out.Code, out.Took.Round(time.Millisecond), out.Stderr)
	if out.Code == 0 {
		t.Errorf("orch %s: got the exit code 0, want a failure", args[0])
	}
	rig.Says(t, "orch "+args[0], out.Stderr, words...)
	if !strings.Contains(out.Stderr, "error: ") || strings.Contains(out.Stderr, "goroutine ") {
		t.Errorf("orch %s: want a line that begins with error, and no stack: %s", args[0], out.Stderr)
	}
}

// storeOf returns the data file of a node: the largest *.db file in its data directory.
func storeOf(t *testing.T, dir string) (path string) {
	t.Helper()
	var size int64
	err := filepath.WalkDir(dir, func(p string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() || filepath.Ext(p) != ".db" {
			return err
		}
		info, err := d.Info()
		if err == nil && info.Size() > size {
			path, size = p, info.Size()
		}
		return err
	})
	must(t, err)
	if path == "" {
		t.Fatalf("no store (*.db) in %s", dir)
	}
	return path
}

// scramble changes all bytes except the first 16.
func scramble(whole []byte) []byte {
	b := append([]byte{}, whole...)
	for i := 16; i < len(b); i++ {
		b[i] ^= byte(i*7 + 13)
	}
	return b
}

func freeBlock(t *testing.T) string {
	t.Helper()
	base, claim, err := lab.ClaimBlock(30000 + os.Getpid()%100*10)
	must(t, err)
	t.Cleanup(func() { claim.Close() })
	return strconv.Itoa(base)
}
