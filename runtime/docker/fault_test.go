package docker_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

func TestNoEngine(t *testing.T) {
	closed := listenUnix(t)
	closed.SetUnlinkOnClose(false)
	closed.Close()
	cases := map[string]struct{ host, words string }{
		"no socket":    {"unix://" + filepath.Join(t.TempDir(), "none"), "no such file"},
		"nobody there": {"unix://" + closed.Addr().String(), "is not running"},
		"no machine":   {"tcp://127.0.0.1:1", "cannot reach the docker engine at tcp://127.0.0.1:1"},
	}
	forbidden := listenUnix(t).Addr().String()
	testkit.Must(t, os.Chmod(forbidden, 0))
	if unix.Access(forbidden, unix.W_OK) != nil { // CAP_DAC_OVERRIDE ignores the mode
		cases["forbidden"] = struct{ host, words string }{"unix://" + forbidden, "permission denied"}
	}
	for what, q := range cases {
		d := newDriver(t, docker.Config{Host: q.host, Cluster: "c", Node: node})
		if err := d.Check(t.Context()); !says(err, q.words) {
			t.Errorf("%s: Check says %v, want %q", what, err, q.words)
		}
		if _, err := d.List(t.Context()); !says(err, q.words) {
			t.Errorf("%s: List says %v, want %q", what, err, q.words)
		}
		if d.HasImage("x") {
			t.Errorf("%s: HasImage is true", what)
		}
	}
}

// inMemory runs a test in virtual time, with a driver whose engine is handler.
func inMemory(t *testing.T, handler http.HandlerFunc, test func(*testing.T, *docker.Driver)) {
	t.Helper()
	testkit.InVirtualTime(t, func(t *testing.T) {
		machine := memnet.New(1).Node("machine")
		l, err := machine.Listen(2375)
		testkit.Must(t, err)
		server := &http.Server{Handler: handler}
		go func() { _ = server.Serve(l) }() // until Close
		defer server.Close()
		d := newDriver(t, docker.Config{Host: "tcp://" + l.Addr().String(), Cluster: "c", Node: node})
		d.DialWith(machine.Dial)
		test(t, d)
		time.Sleep(time.Minute) // for the calls that go on in the background
	})
}

// TestEngineHangs checks that each method returns by the caller's deadline, or by its own
// if the caller has none.
func TestEngineHangs(t *testing.T) {
	mute := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	spec := rig{cluster: "c", image: "x"}.spec("web")
	always := rig{cluster: "c", image: "x"}.spec("other")
	always.Pull = "always"
	inMemory(t, mute, func(t *testing.T, d *docker.Driver) {
		calls := map[string]func(ctx context.Context) error{
			"Check":      d.Check,
			"List":       func(ctx context.Context) error { _, err := d.List(ctx); return err },
			"Siblings":   func(ctx context.Context) error { _, err := d.Siblings(ctx); return err },
			"Start":      func(ctx context.Context) error { _, err := d.Start(ctx, spec, nil); return err },
			"Start pull": func(ctx context.Context) error { _, err := d.Start(ctx, always, nil); return err },
			"Stop":       func(ctx context.Context) error { return d.Stop(ctx, fakeID, time.Hour) },
			"Remove":     func(ctx context.Context) error { return d.Remove(ctx, fakeID) },
			"Reap":       func(ctx context.Context) error { return d.Reap(ctx, runtime.Container{ID: fakeID}) },
			"Logs": func(ctx context.Context) error {
				return d.Logs(ctx, fakeID, api.LogOptions{Follow: true, Tail: -1}, func(api.LogLine) error { return nil })
			},
		}
		const tenth = time.Second / 10
		for what, call := range calls {
			ctx, cancel := context.WithTimeout(t.Context(), tenth)
			begun := time.Now()
			if err := call(ctx); err == nil || time.Since(begun) > tenth {
				t.Errorf("%s took %s and said %v, want an error within %s", what, time.Since(begun), err, tenth)
			}
			cancel()
		}
		ctx, cancel := context.WithCancel(t.Context())
		watched := make(chan error)
		go func() { watched <- d.Watch(ctx, func() {}) }()
		begun := time.Now()
		if has := d.HasImage("x"); has || time.Since(begun) > tenth {
			t.Errorf("HasImage took %s and is %v, want false within %s", time.Since(begun), has, tenth)
		}
		var own sync.WaitGroup
		for _, what := range []string{"Check", "List"} {
			own.Go(func() {
				begun := time.Now()
				err := calls[what](context.Background())
				if took := time.Since(begun); !says(err, "is not responding") || took > 10*time.Second {
					t.Errorf("%s without a deadline took %s and said %v, want within 10s that it does not answer", what, took, err)
				}
			})
		}
		own.Wait()
		cancel()
		if err := <-watched; err != nil {
			t.Errorf("Watch: %v", err)
		}
	})
}

// TestEngineTakesLongToIntroduceItself uses an engine that answers a ping at once, and
// takes six seconds to describe itself, as on a busy machine.
func TestEngineTakesLongToIntroduceItself(t *testing.T) {
	slow := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.41")
		if strings.HasSuffix(r.URL.Path, "/info") {
			time.Sleep(6 * time.Second)
			_, _ = io.WriteString(w, `{"ServerVersion":"20.10.24","NCPU":2}`)
		}
	}
	inMemory(t, slow, func(t *testing.T, d *docker.Driver) {
		if err := d.Check(t.Context()); err != nil || d.EngineVersion() != "20.10.24" {
			t.Errorf("Check says %v, and the engine is %q, want 20.10.24", err, d.EngineVersion())
		}
	})
}

// proxy forwards connections to the real engine, and can cut them.
type proxy struct {
	host string

	mu    sync.Mutex // guards the fields below
	cut   bool
	conns map[net.Conn]bool
}

// newProxy returns a proxy for the socket at target.
func newProxy(t *testing.T, target string) *proxy {
	l := listenUnix(t)
	p := &proxy{host: "unix://" + l.Addr().String(), conns: map[net.Conn]bool{}}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() { p.forward(conn, target) })
		}
	})
	t.Cleanup(func() { l.Close(); p.set(true); all.Wait() })
	return p
}

func (p *proxy) forward(in net.Conn, target string) {
	defer in.Close()
	out, err := net.Dial("unix", target)
	if err != nil {
		return
	}
	defer out.Close()
	p.mu.Lock()
	p.conns[in] = true
	cut := p.cut
	p.mu.Unlock()
	if cut {
		return
	}
	go func() {
		_, _ = io.Copy(out, in)
		out.Close()
	}()
	_, _ = io.Copy(in, out)
}

// set cuts all connections and refuses new ones, or lets new ones through again.
func (p *proxy) set(cut bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut = cut
	for conn := range p.conns {
		conn.Close()
		delete(p.conns, conn)
	}
}

func TestWatchReconnects(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	path, ok := strings.CutPrefix(r.cli.DaemonHost(), "unix://")
	if !ok {
		t.Skipf("the engine is at %s, not at a socket", r.cli.DaemonHost())
	}
	p := newProxy(t, path)
	d := newDriver(t, docker.Config{Host: p.host, Cluster: r.cluster, Node: node})
	kept, lost := r.start(t, r.spec("kept", "sleep")), r.start(t, r.spec("lost", "sleep"))
	changes := drivertest.Watch(t, d)
	changes.Next("the events are there")
	if c, _ := drivertest.Find(t, d, kept.ID); c.State != runtime.Running {
		t.Fatalf("it is %+v, want running", c)
	}
	p.set(true)
	if list, err := d.List(t.Context()); err == nil {
		t.Errorf("List = %+v with no way to the engine, want an error", list)
	}
	r.stop(t, lost.ID)
	p.set(false)
	changes.Next("the stream broke, or the engine is back")
	changes.Await("the engine is back", func() bool {
		list, err := d.List(t.Context())
		if err == nil && len(list) != 2 {
			t.Fatalf("List = %+v, want both", list)
		}
		return err == nil
	})
	if c, _ := drivertest.Find(t, d, lost.ID); c.State != runtime.Exited {
		t.Errorf("the one is %+v, want exited", c)
	}
	if c, _ := drivertest.Find(t, d, kept.ID); c.State != runtime.Running || c.PID != kept.PID {
		t.Errorf("the other is %+v, want running as before", c)
	}
}
