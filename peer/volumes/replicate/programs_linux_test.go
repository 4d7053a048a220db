package replicate_test

import (
	"bufio"
	"context"
	"crypto/rand"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/replicate"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/fence"
)

// TestMain lets the test binary act as the fence process, which freezes containers.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == fence.Command {
		if err := fence.Serve(context.Background(), os.Stdin, os.Stdout, os.Args[2]); err != nil {
			panic(err)
		}
		return
	}
	os.Exit(testkit.RunUncached(m))
}

// TestPrograms replicates the data of programs while they write, and checks the copies. Every row that was durable before the snapshot
// has to be there, and none that came later. The programs run in containers of the engine on this machine.
func TestPrograms(t *testing.T) {
	for _, p := range volumetest.Programs {
		t.Run(p.Name, func(t *testing.T) {
			p.Need(t)
			r := newRig(t)
			safe := r.start(t, p)
			for i := range 2 {
				for range i { // the promoted copy has got no, one or several deltas
					r.update(t)
				}
				least := safe.Load()
				out := r.update(t)
				most := safe.Load() + 1
				got := r.check(t, p)
				n, err := strconv.ParseInt(strings.TrimPrefix(got, "found "), 10, 64)
				if err != nil || n < least || n > most {
					t.Errorf("copy %d has %q, want %d to %d rows", i, got, least, most)
				}
				t.Logf("copy %d has %d rows, %d were safe before it; pause %s", i, n, least, out.Pause)
			}
		})
	}
}

// rig is a node with a Docker engine, and another one whose volumes are only directories.
type rig struct {
	primary *replicate.Replicator
	to      *volumetest.Node
	copy    *replicate.Replicator
	volume  string
}

func newRig(t testing.TB) *rig {
	t.Helper()
	volume := "orch-test-" + strings.ToLower(rand.Text()[:8])
	d, err := docker.New(docker.Config{
		Cluster: volume, Node: "node", Allow: []string{"host-mounts"}, FenceDir: filepath.Join(t.TempDir(), "warden"),
	})
	testkit.Must(t, err)
	t.Cleanup(func() { _ = exec.Command("docker", "volume", "rm", "-f", volume).Run() })
	run(t, "docker", "volume", "create", volume)
	nodes := volumetest.New(t, 2)
	r := &rig{to: nodes[1], volume: volume}
	config := replicate.Config{
		Engine: d, Freezer: d, Tunnel: nodes[0].Tunnel, Log: testkit.Quiet(), Locks: &paths.Locks{},
		Prepare: func(context.Context, string) error { return nil }, Accepts: func(string, peer.ID) (int64, bool) { return 1, true },
	}
	r.primary = replicate.Open(config)
	config.Engine, config.Freezer, config.Tunnel, config.Locks = nodes[1].Engine, nil, nodes[1].Tunnel, &paths.Locks{}
	r.copy = replicate.Open(config)
	t.Cleanup(func() { r.primary.Close(); r.copy.Close() })
	return r
}

func run(t testing.TB, words ...string) string {
	t.Helper()
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%.100q: %v: %s", words, err, out)
	}
	return strings.TrimSpace(string(out))
}

// inContainer returns the arguments of docker that run a program on these data.
func inContainer(p volumetest.Program, data string, flags ...string) []string {
	return slices.Concat([]string{"run", "--rm", "--log-driver", "none", "-v", data + ":/data", "--entrypoint", p.Command[0]},
		flags, []string{p.Image}, p.Command[1:])
}

// start starts a program with these flags of docker run, and returns the number of the last durable row.
func (r *rig) start(t testing.TB, p volumetest.Program, flags ...string) *atomic.Int64 {
	t.Helper()
	cmd := exec.Command("docker", inContainer(p, r.volume, append(flags, "--name", r.volume)...)...)
	out, err := cmd.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, cmd.Start())
	t.Cleanup(func() {
		_ = exec.Command("docker", "kill", r.volume).Run()
		_ = cmd.Wait()
	})
	var safe atomic.Int64
	began := make(chan bool, 1)
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			n, err := strconv.ParseInt(lines.Text(), 10, 64)
			if err != nil {
				t.Logf("the program says %q", lines.Text())
				continue
			}
			safe.Store(n)
			if n == 1 {
				began <- true
			}
		}
		_, _ = io.Copy(io.Discard, out)
	}()
	select {
	case <-began:
	case <-time.After(time.Minute):
		t.Fatal("the program does not write")
	}
	return &safe
}

func (r *rig) update(t testing.TB) replicate.UpdateResult {
	t.Helper()
	out, err := r.primary.Update(t.Context(), replicate.Update{
		Volumes: []string{r.volume}, To: updateFor(&node{Node: r.to}).To, MaxPause: 10 * time.Second,
	})
	testkit.Must(t, err)
	for _, why := range out.Failed {
		t.Fatal(why)
	}
	return out
}

// check promotes the copy, and has the program check its data. The next update makes a new copy.
func (r *rig) check(t testing.TB, p volumetest.Program) string {
	t.Helper()
	_, err := r.copy.Promote(t.Context(), []string{r.volume})
	testkit.Must(t, err)
	defer func() { testkit.Must(t, r.to.RemoveVolume(t.Context(), r.volume, 0)) }()
	return run(t, append([]string{"docker"}, inContainer(p, r.to.At(r.volume), "-e", "CHECK=1")...)...)
}
