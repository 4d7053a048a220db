package docker_test

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/registry"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// fakeID is the ID of the fake engine's container.
var fakeID = strings.Repeat("ab", 32)

// created is the answer with which the fake engine creates that container.
var created = fmt.Sprintf(`{"Id":%q}`, fakeID)

// fakeEngine is an HTTP server with just enough of the engine's API. It can answer in ways
// that a real engine cannot be made to.
type fakeEngine struct {
	host string
	mux  *http.ServeMux

	mu      sync.Mutex // guards the fields below
	version string
	machine string   // the processor, as uname names it
	devices string   // a JSON list of those that it has found, or ""
	seen    []string // method and path of each call but pings
}

// newFake starts a fake engine that answers the driver's first questions. The paths of its
// handlers have no API version.
func newFake(t *testing.T) *fakeEngine {
	t.Helper()
	f := &fakeEngine{mux: http.NewServeMux(), version: "1.41"}
	f.mux.HandleFunc("/_ping", func(w http.ResponseWriter, _ *http.Request) {
		f.mu.Lock()
		defer f.mu.Unlock()
		w.Header().Set("Api-Version", f.version)
		w.Header().Set("Ostype", "linux")
	})
	hostname, err := os.Hostname()
	testkit.Must(t, err)
	f.mux.HandleFunc("GET /info", func(w http.ResponseWriter, _ *http.Request) {
		f.mu.Lock()
		defer f.mu.Unlock()
		fmt.Fprintf(w, `{"NCPU":2,"Architecture":%q,"Name":%q,"DiscoveredDevices":%s}`, f.machine, hostname, cmp.Or(f.devices, "null"))
	})
	f.handle("GET /networks/bridge", http.StatusOK, `{"Name":"bridge","Created":"2025-11-01T00:00:00Z"}`) // it has run for long
	f.host = serveUnix(t, func(w http.ResponseWriter, r *http.Request) {
		if path, ok := strings.CutPrefix(r.URL.Path, "/v1."); ok {
			version, rest, _ := strings.Cut(path, "/")
			r.URL.Path = "/" + rest
			f.mu.Lock()
			f.seen = append(f.seen, "1."+version+" "+r.Method+" "+r.URL.Path)
			f.mu.Unlock()
		}
		f.mux.ServeHTTP(w, r)
	})
	return f
}

// serveUnix answers requests on a Unix socket until the test ends, and returns its address.
func serveUnix(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	l, server := listenUnix(t), &http.Server{Handler: handler}
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			t.Errorf("fake engine: %v", err)
		}
	})
	t.Cleanup(func() { server.Close(); serving.Wait() })
	return "unix://" + l.Addr().String()
}

// listenUnix listens on a Unix socket. Its directory has a short name, since the path of a
// socket must be short.
func listenUnix(t *testing.T) *net.UnixListener {
	t.Helper()
	dir, err := os.MkdirTemp("", "orch")
	testkit.Must(t, err)
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(dir, "s"), Net: "unix"})
	testkit.Must(t, err)
	t.Cleanup(func() { l.Close(); os.RemoveAll(dir) })
	return l
}

// handle always gives the same answer to requests that match pattern.
func (f *fakeEngine) handle(pattern string, status int, body string) {
	f.mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { reply(w, status, body) })
}

func reply(w http.ResponseWriter, status int, body string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	fmt.Fprint(w, body)
}

// creation is a request to create a container.
type creation struct {
	Env              []string
	MacAddress       string
	HostConfig       container.HostConfig
	NetworkingConfig network.NetworkingConfig
}

// creates answers requests to create a container with that status, and notes the last one.
func (f *fakeEngine) creates(t *testing.T, status int) *creation {
	last := new(creation)
	f.mux.HandleFunc("POST /containers/create", func(w http.ResponseWriter, r *http.Request) {
		*last = creation{}
		if err := json.NewDecoder(r.Body).Decode(last); err != nil {
			t.Error(err)
		}
		reply(w, status, created)
	})
	return last
}

func (f *fakeEngine) saw(call string) bool { return f.count(call) > 0 }

// noEvents is a stream of events that stays empty.
func noEvents(w http.ResponseWriter, r *http.Request) {
	w.(http.Flusher).Flush()
	<-r.Context().Done()
}

// refusesPulls lets no image be pulled. The channel has the credentials of each attempt.
func (f *fakeEngine) refusesPulls(t *testing.T) <-chan *registry.AuthConfig {
	given := make(chan *registry.AuthConfig, 1)
	f.mux.HandleFunc("POST /images/create", func(w http.ResponseWriter, r *http.Request) {
		auth, err := registry.DecodeAuthConfig(r.Header.Get(registry.AuthHeader))
		if err != nil {
			t.Error(err)
		}
		given <- auth
		w.WriteHeader(http.StatusNotFound)
	})
	return given
}

// count returns how often the engine saw a call since the last forget.
func (f *fakeEngine) count(call string) (n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.seen {
		if s == call {
			n++
		}
	}
	return n
}

func (f *fakeEngine) forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seen = nil
}

// runs lets the engine start its container. How it is created is up to the test.
func (f *fakeEngine) runs() {
	f.handle("POST /containers/"+fakeID+"/start", http.StatusNoContent, "")
	f.handle("DELETE /containers/"+fakeID, http.StatusNoContent, "")
	f.has("running")
}

// has gives the engine a container of the node in that state.
func (f *fakeEngine) has(state string) {
	f.handle("GET /containers/"+fakeID+"/json", http.StatusOK, fmt.Sprintf(`{"Id":%q,"State":{"Status":%q},"Config":{"Labels":%s}}`,
		fakeID, state, labelsOf(node)))
}

// labelsOf returns the labels of the task web.0@1 of a node. They are not signed.
func labelsOf(node api.NodeID) string {
	return fmt.Sprintf(`{"orch.cluster":"c","orch.node":%q,"orch.job":"web","orch.life":"1763842000000","orch.slot":"0","orch.epoch":"1",
		"orch.resources":"{}","orch.ports":"[]","orch.stop_timeout":"1s"}`, node)
}

func (f *fakeEngine) driver(t *testing.T) *docker.Driver { return f.open(t, docker.Config{}) }

// open returns a driver of the node in the cluster "c".
func (f *fakeEngine) open(t *testing.T, cfg docker.Config) *docker.Driver {
	cfg.Host, cfg.Cluster, cfg.Node = f.host, "c", node
	return newDriver(t, cfg)
}

func (f *fakeEngine) spec() runtime.Spec {
	return rig{cluster: "c", image: "ghcr.io/a/b:v1"}.spec("web")
}

func TestEngineVersions(t *testing.T) {
	f := newFake(t)
	f.handle("GET /containers/json", http.StatusOK, `[]`)
	d := f.driver(t)
	use := func(version, want string) {
		t.Helper()
		f.mu.Lock()
		f.version = version
		f.mu.Unlock()
		testkit.Must(t, d.Check(t.Context()))
		if _, err := d.List(t.Context()); err != nil || !f.saw(want) {
			t.Errorf("with an engine of %s: %v, calls were %q, want %s", version, err, f.seen, want)
		}
	}
	use("1.41", "1.41 GET /containers/json")
	use("1.44", "1.44 GET /containers/json") // upgraded under us
	use("1.99", "1.51 GET /containers/json") // what the client speaks at most
	f.mu.Lock()
	f.version = "1.40"
	f.mu.Unlock()
	if err := d.Check(t.Context()); !says(err, "too old") {
		t.Errorf("Check of an engine of 1.40: %v, want that it is too old", err)
	}
}

// TestPull pulls an image from a registry that needs credentials.
func TestPull(t *testing.T) {
	testkit.Long(t)
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	write := func(config string) {
		testkit.Write(t, filepath.Join(dir, "config.json"), config)
	}
	f := newFake(t)
	var mu sync.Mutex // guards answer, auth and pulled, which both sides use
	var answer []string
	var auth *registry.AuthConfig
	pulled := false
	f.mux.HandleFunc("POST /images/create", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		auth, _ = registry.DecodeAuthConfig(r.Header.Get(registry.AuthHeader))
		for _, line := range answer {
			fmt.Fprintln(w, line)
			w.(http.Flusher).Flush()
			if strings.Contains(line, "Downloading") {
				<-time.After(2 * time.Second) // longer than the driver is silent, also if it begins to read late
			}
		}
		pulled = true
	})
	f.mux.HandleFunc("POST /containers/create", func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if !pulled {
			reply(w, http.StatusNotFound, `{"message":"No such image: ghcr.io/a/b:v1"}`)
			return
		}
		reply(w, http.StatusInternalServerError, `{"message":"mkdir /var/lib/docker/x: no space left on device"}`)
	})
	d := f.driver(t)
	var told []string
	start := func(answers ...string) (registry.AuthConfig, error) {
		mu.Lock()
		told, pulled, answer, auth = nil, false, answers, nil
		mu.Unlock()
		_, err := d.Start(t.Context(), f.spec(), func(s api.TaskState, detail string) {
			if s != api.Pulling {
				t.Errorf("told of %s", s)
			}
			told = append(told, detail)
		})
		mu.Lock()
		defer mu.Unlock()
		if auth == nil {
			t.Fatalf("Start: %v, and nothing was pulled", err)
		}
		return *auth, err
	}

	write(`{"auths":{"https://index.docker.io/v1/":{"auth":"aHViOng="},"ghcr.io":{"auth":"dXNlcjpwYTpzcw=="}}}`)
	given, err := start(`{"status":"Pulling from a/b","id":"v1"}`,
		`{"status":"Pulling fs layer","progressDetail":{},"id":"x"}`,
		`{"status":"Downloading","progressDetail":{"current":1048576,"total":4194304},"id":"x"}`,
		`{"status":"Downloading","progressDetail":{"current":4194304,"total":4194304},"id":"y"}`,
		`{"status":"Download complete","progressDetail":{},"id":"x"}`,
		`{"status":"Downloading","progressDetail":{"current":4194304,"total":4194304},"id":"y"}`,
		`{"status":"Extracting","progressDetail":{"current":1,"total":4194304},"id":"x"}`,
		`{"status":"Status: Downloaded newer image for ghcr.io/a/b:v1"}`)
	if err == nil || !strings.Contains(err.Error(), "disk is full") || !strings.Contains(err.Error(), "no space left on device") {
		t.Errorf("Start: %v, want the disk's words", err)
	}
	if given.Username != "user" || given.Password != "pa:ss" {
		t.Errorf("the engine was given %+v, want those of ghcr.io", given)
	}
	if len(told) < 3 || len(told) > 6 || !slices.Contains(told, "62% of 8MiB") || !slices.Contains(told, "unpacking 8MiB") {
		t.Errorf("told of %q, want how far it is", told)
	}

	write(`{"auths":{},"credHelpers":{"ghcr.io":"nosuch"}}`)
	given, err = start(`{"errorDetail":{"message":"denied: requested access"},"error":"pull access denied for a/b"}`)
	if err == nil ||
		!strings.HasSuffix(err.Error(),
			`image ghcr.io/a/b:v1: pull access denied for a/b (no credentials: the Docker credential store failed: exec: "docker-credential-nosuch": executable file not found in $PATH)`) {
		t.Errorf("Start: %v, want the registry's words and the helper", err)
	}
	if given.Username != "" {
		t.Errorf("the engine was given %+v, want nothing", given)
	}
	d.UseLogins(func(string) (api.Login, bool) { return api.Login{Username: "all", Password: "new"}, true })
	write(`{"auths":{"ghcr.io":{"auth":"dXNlcjpwYTpzcw=="}}}`)
	given, err = start(`{"error":"denied: denied"}`)
	if given.Username != "" || !errors.Is(err, runtime.ErrRefused) ||
		!strings.HasSuffix(err.Error(), "ghcr.io refused the node's docker login and the cluster's login: denied: denied "+
			"(check the image name; to give all nodes a valid login, run: orch login ghcr.io)") {
		t.Errorf("the registry refuses both logins, and then a pull without one: the last was %+v, and Start: %v", given, err)
	}
	write(`{"auths":`) // of no use, and in nobody's way
	if _, err = start(`{"status":"Pulling`); !says(err, "was interrupted") {
		t.Errorf("Start: %v, want that the pull ended early", err)
	}
}

// TestStartGivenUp cancels a start while the engine is creating the container.
func TestStartGivenUp(t *testing.T) {
	f := newFake(t)
	asked, answer := make(chan struct{}), make(chan struct{})
	f.mux.HandleFunc("POST /containers/create", func(w http.ResponseWriter, _ *http.Request) {
		asked <- struct{}{}
		<-answer
		reply(w, http.StatusCreated, created)
	})
	f.runs()
	d := f.driver(t)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { _, err := d.Start(ctx, f.spec(), nil); done <- err }()
	<-asked
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("Start: %v, want the context's error", err)
	}
	if _, err := d.Start(t.Context(), f.spec(), nil); !errors.Is(err, runtime.ErrBusy) {
		t.Errorf("Start while the engine is still at it: %v, want ErrBusy", err)
	}
	answer <- struct{}{}
	testkit.Await(t, "the container is removed", func() bool { return f.saw("1.41 DELETE /containers/" + fakeID) })
	testkit.Await(t, "another start is let through", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		go func() {
			select {
			case <-asked:
				answer <- struct{}{}
			case <-ctx.Done():
			}
		}()
		_, err := d.Start(ctx, f.spec(), nil)
		return err == nil
	})
}

// TestStartWhileItIsRemoved restarts a task while somebody else removes its old container,
// which takes the engine some time.
func TestStartWhileItIsRemoved(t *testing.T) {
	f := newFake(t)
	var removed atomic.Bool
	f.mux.HandleFunc("POST /containers/create", func(w http.ResponseWriter, _ *http.Request) {
		if !removed.Load() {
			reply(w, http.StatusConflict, `{"message":"Conflict. The container name is already in use"}`)
			return
		}
		reply(w, http.StatusCreated, created)
	})
	f.handle("GET /containers/{name}/json",
		http.StatusOK, fmt.Sprintf(`{"Id":"old","State":{"Status":"removing"},"Config":{"Labels":%s}}`, labelsOf(node)))
	f.runs()
	f.handle("DELETE /containers/old", http.StatusConflict, `{"message":"removal of container old is already in progress"}`)
	f.mux.HandleFunc("POST /containers/old/wait", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("condition") != "removed" {
			t.Errorf("waits for %q", r.URL.RawQuery)
		}
		removed.Store(true)
		fmt.Fprint(w, `{"StatusCode":137}`)
	})
	if c, err := f.driver(t).Start(t.Context(), f.spec(), nil); err != nil || c.ID != fakeID {
		t.Errorf("Start = %q, %v, want a new container", c.ID, err)
	}
}

func TestOddAnswers(t *testing.T) {
	f := newFake(t)
	f.handle("GET /containers/json", http.StatusOK, fmt.Sprintf(`[{"Id":%q,"State":"running","Labels":%s}]`, fakeID, labelsOf(node)))
	d := f.driver(t)
	f.handle("GET /containers/"+fakeID+"/json", http.StatusOK, `{}`)
	if list, err := d.List(t.Context()); err == nil {
		t.Errorf("List = %+v, want an error: nobody said that it is gone", list)
	}
	if err := d.Stop(t.Context(), fakeID, 0); err == nil || errors.Is(err, runtime.ErrNotFound) {
		t.Errorf("Stop: %v, want an error, and not that it is not there", err)
	}
}

// listed returns a container as the engine lists it.
func listed(id string, node api.NodeID, state string) string {
	name := docker.NameOf(runtime.Labels{Cluster: "c", Node: node, Job: "web", Incarnation: 1763842000000, Epoch: 1})
	return fmt.Sprintf(`{"Id":%q,"Names":["/other/db","/%s"],"State":%q,"Created":1763842000,"Labels":%s}`, id, name, state, labelsOf(node))
}

// TestAContainerThatCannotBeInspected uses an engine that has lost the files of a
// container.
func TestAContainerThatCannotBeInspected(t *testing.T) {
	f := newFake(t)
	broken := strings.Repeat("cd", 32)
	f.handle("GET /containers/json", http.StatusOK, "["+listed(fakeID, node, "running")+","+listed(broken, node, "exited")+"]")
	f.handle("GET /containers/"+fakeID+"/json", http.StatusOK, fmt.Sprintf(`{"Id":%q,"State":{"Status":"running","Pid":7},"Config":{}}`,
		fakeID))
	f.handle("GET /containers/"+broken+"/json", http.StatusInternalServerError,
		`{"message":"readlink /var/lib/docker/overlay2/l: no such file or directory"}`)
	list, err := f.driver(t).List(t.Context())
	if err != nil || len(list) != 2 {
		t.Fatalf("List = %+v, %v, want both", list, err)
	}
	if list[0].PID != 7 || list[1].ID != broken || list[1].State != runtime.Exited || list[1].Labels.Job != "web" {
		t.Errorf("List = %+v, want one as inspected and one as listed", list)
	}
}

// TestSiblingsAreNotRemembered lists another node's container, about which there are no
// events.
func TestSiblingsAreNotRemembered(t *testing.T) {
	f := newFake(t)
	other := strings.Repeat("cd", 32)
	f.handle("GET /containers/json", http.StatusOK, "["+listed(fakeID, node, "running")+","+listed(other, "12D3KooWOther", "running")+"]")
	var mu sync.Mutex // guards asked
	asked := map[string]int{}
	f.mux.HandleFunc("GET /containers/{id}/json", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		id := r.PathValue("id")
		asked[id]++
		fmt.Fprintf(w, `{"Id":%q,"State":{"Status":"running","Pid":%d},"Config":{}}`, id, asked[id])
	})
	f.mux.HandleFunc("GET /events", noEvents)
	d := f.driver(t)
	drivertest.Watch(t, d).Next("the events are there")
	for n := 1; n <= 3; n++ {
		if list, err := d.Siblings(t.Context()); err != nil || len(list) != 1 || list[0].PID != n {
			t.Errorf("Siblings = %+v, %v, want the process %d", list, err, n)
		}
	}
	mu.Lock()
	defer mu.Unlock()
	if asked[fakeID] != 1 {
		t.Errorf("the node's own was inspected %d times, want once", asked[fakeID])
	}
}

// TestOddLogs reads logs that are not as they should be.
func TestOddLogs(t *testing.T) {
	frame := func(stream byte, text string) string {
		head := [8]byte{0: stream}
		binary.BigEndian.PutUint32(head[4:], uint32(len(text)))
		return string(head[:]) + text
	}
	const stamp = "2026-11-22T21:00:00.000000001Z "
	for what, q := range map[string]struct {
		body  string
		lines []string
		words string
	}{
		"good":       {frame(1, stamp+"a b\n") + frame(2, stamp+"\n"), []string{"stdout a b 1", "stderr  1"}, ""},
		"no newline": {frame(1, stamp+"a"), []string{"stdout a+ 1"}, ""},
		"no time":    {frame(1, "hello you\n"), []string{"stdout hello you 0"}, ""},
		"not UTF-8":  {frame(1, stamp+"a\xff\n"), []string{"stdout a\xff 1"}, ""},
		"cut head":   {frame(1, stamp+"a\n") + "\x01\x00", []string{"stdout a 1"}, "ended early"},
		"cut text":   {frame(1, stamp+"a\n")[:20], nil, "ended early"},
		"no text":    {frame(1, stamp+"a\n")[:8], nil, "ended early"},
		"huge":       {"\x01\x00\x00\x00\xff\xff\xff\xff", nil, "oversized frame (4294967295 bytes)"},
		"odd stream": {frame(9, stamp+"a\n"), nil, "stream 9"},
		"engine's":   {frame(3, "disk on fire"), nil, "error from the docker engine: disk on fire"},
		"two in long": {
			frame(1, stamp+strings.Repeat("é", 10_000)+"\n"),
			[]string{"stdout " + strings.Repeat("é", 8192) + "+ 1", "stdout " + strings.Repeat("é", 1808) + " 1"}, "",
		},
	} {
		t.Run(what, func(t *testing.T) {
			f := newFake(t)
			f.has("running")
			f.handle("GET /containers/"+fakeID+"/logs", http.StatusOK, q.body)
			var got []string
			err := f.driver(t).Logs(t.Context(), fakeID, api.LogOptions{Tail: -1}, func(l api.LogLine) error {
				more := map[bool]string{true: "+"}[l.Partial]
				got = append(got, fmt.Sprintf("%s %s%s %d", l.Stream, l.Line, more, max(l.Time.Nanosecond(), 0)))
				return nil
			})
			if !slices.Equal(got, q.lines) {
				t.Errorf("lines %.200q, want %.200q", got, q.lines)
			}
			if !says(err, q.words) {
				t.Errorf("error %v, want %q", err, q.words)
			}
		})
	}
}

// TestLogsOfAContainerThatGoes has the container removed between the two questions to the engine.
func TestLogsOfAContainerThatGoes(t *testing.T) {
	for status, message := range map[int]string{
		http.StatusNotFound: "No such container: x",
		http.StatusConflict: "can not get logs from container which is dead or marked for removal",
	} {
		f := newFake(t)
		f.has("exited")
		f.handle("GET /containers/"+fakeID+"/logs", status, fmt.Sprintf(`{"message":%q}`, message))
		err := f.driver(t).Logs(t.Context(), fakeID, api.LogOptions{Tail: -1}, func(api.LogLine) error { return nil })
		if !errors.Is(err, runtime.ErrNotFound) {
			t.Errorf("%s: got %v, want ErrNotFound", message, err)
		}
	}
}
