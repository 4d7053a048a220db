package images_test

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/runtime"
)

// engine is a runtime.ImageDriver in memory. The ID of an image is the hash of its archive.
type engine struct {
	runtime.Driver

	mu     sync.Mutex // guards the fields below
	has    map[string][]byte
	names  map[string]string // IDs by name
	saves  int
	read   int64                 // bytes that were read of the archives
	breaks func(read int64) bool // says whether an archive breaks off

	present    int   // how many of the lowest layers of any image it claims to have
	incomplete bool  // it cannot save its images
	refusal    error // of each load
	loads      []int // the sizes of the archives that it was given
}

func newEngine() *engine {
	return &engine{has: map[string][]byte{}, names: map[string]string{}}
}

func idOf(archive []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(archive)) }

// build gives a new image of that size a name.
func (e *engine) build(name string, size int) (id string) {
	archive := make([]byte, size)
	source := rand.NewChaCha8([32]byte{byte(size)})
	_, _ = source.Read(archive) // never fails
	id = idOf(archive)
	e.has[id], e.names[name] = archive, id
	return id
}

// HasImage answers as a driver does whose list is out of date.
func (e *engine) HasImage(name string) bool { return e.named(name) == "" }

func (e *engine) FindImage(_ context.Context, name string) (runtime.Image, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	id := name
	if named := e.names[name]; named != "" {
		id = named
	}
	archive, ok := e.has[id]
	if !ok {
		return runtime.Image{}, runtime.ErrNoImage
	}
	return runtime.Image{ID: id, Size: int64(len(archive)), Arch: "amd64", Layers: []string{id}, Incomplete: e.incomplete}, nil
}

func (e *engine) SaveImage(_ context.Context, id string) (io.ReadCloser, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.saves++
	return io.NopCloser(&archiveReader{engine: e, left: bytes.NewReader(e.has[id])}), nil
}

type archiveReader struct {
	*engine
	left *bytes.Reader
	read int64
}

func (r *archiveReader) Read(b []byte) (int, error) {
	n, err := r.left.Read(b[:min(len(b), 32<<10)])
	r.mu.Lock()
	defer r.mu.Unlock()
	r.read += int64(n)
	r.engine.read += int64(n)
	if r.breaks != nil && r.breaks(r.read) {
		return 0, errors.New("the engine has stopped")
	}
	return n, err
}

func (e *engine) LoadImage(_ context.Context, id string, archive *os.File) (string, error) {
	b, err := os.ReadFile(archive.Name())
	if err != nil {
		return "", err
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	e.loads = append(e.loads, len(b))
	switch {
	case e.refusal != nil:
		return "", e.refusal
	case bytes.Contains(b, []byte("omitted.json")):
		return "", runtime.ErrNeedsAllLayers
	case idOf(b) != id:
		return "", runtime.ErrOtherImage
	}
	e.has[id] = b
	return id, nil
}

func (e *engine) FindImageContent(context.Context, string) (runtime.Image, error) {
	return runtime.Image{}, runtime.ErrNoImage
}

func (e *engine) CountImageLayers(context.Context, []string) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.present, nil
}

func (e *engine) AddImageIDs(context.Context, string, []string) error { return nil }

func (e *engine) AdoptImage(context.Context, string) error { return nil }

func (e *engine) NameImage(_ context.Context, i runtime.Image, name string) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.names[name] = i.ID
	return nil
}

// named returns the ID of the image with that name, or "". Tests need the lock for what another node's request has written: a response
// over a socket is no synchronization.
func (e *engine) named(name string) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.names[name]
}

// saved returns how many archives were asked for.
func (e *engine) saved() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.saves
}

// node is a node with an engine.
type node struct {
	*images.Images
	*engine
	host host.Host
	dir  string
}

// newNodes returns nodes on loopback, of which the first is connected with all others.
func newNodes(t *testing.T, n int) []*node {
	t.Helper()
	var nodes []*node
	for _, on := range p2ptest.NewTunnelHosts(t, n) {
		one := &node{engine: newEngine(), host: on.Host, dir: filepath.Join(t.TempDir(), "images")}
		one.Images = images.Open(images.Config{
			Dir: one.dir, Arch: "amd64", Engine: one.engine, Tunnel: on.Tunnel, NameOf: peer.ID.String, Log: testkit.Quiet(),
			Nodes: func(string) []peer.ID { return on.Host.Network().Peers() },
		})
		nodes = append(nodes, one)
	}
	return nodes
}

// noParts fails if a node has parts of archives left.
func (n *node) noParts(t *testing.T) {
	t.Helper()
	if left, err := os.ReadDir(n.dir); err != nil || len(left) > 0 {
		t.Errorf("%v is left behind (%v), want nothing", left, err)
	}
}

const size = 3 << 20 // of the images

func TestFetchGetsAnImageThatWasJustPruned(t *testing.T) {
	n := newNodes(t, 2)
	want := n[1].build("app:1", size)
	testkit.Must(t, n[0].Fetch(t.Context(), "app", runtime.Spec{Image: "app:1", Pull: "never"}, func(api.TaskState, string) {}))
	if got := n[0].named("app:1"); got != want {
		t.Errorf("got the image %q, want %q", got, want)
	}
}

func TestFetchKeepsAnImageThatWasJustBuilt(t *testing.T) {
	n := newNodes(t, 2)
	n[1].build("app:1", size)
	want := n[0].build("app:1", size+1)
	testkit.Must(t, n[0].Fetch(t.Context(), "app", runtime.Spec{Image: "app:1", Pull: "never"}, func(api.TaskState, string) {}))
	if got := n[0].named("app:1"); got != want {
		t.Errorf("got the image %q, want %q", got, want)
	}
}

func TestFetchKeepsAnImageThatIsBuiltDuringTheTransfer(t *testing.T) {
	n := newNodes(t, 2)
	n[1].build("app:1", size)
	build := sync.OnceValue(func() string {
		n[0].mu.Lock()
		defer n[0].mu.Unlock()
		return n[0].build("app:1", size+1)
	})

	testkit.Must(t, n[0].Fetch(t.Context(), "app", runtime.Spec{Image: "app:1", Pull: "never"}, func(api.TaskState, string) { build() }))
	if got, want := n[0].named("app:1"), build(); got != want {
		t.Errorf("got the image %q, want %q", got, want)
	}
}

func TestTransferEndsIfTheEngineRefusesTheImage(t *testing.T) {
	n := newNodes(t, 2)
	n[1].build("app:1", size)
	n[0].refusal = errors.New("no space left on device")

	found := n[0].Find(t.Context(), "app:1", []peer.ID{n[1].host.ID()})
	err := n[0].Transfer(t.Context(), "app:1", found, func(string) {})
	if !errors.Is(err, n[0].refusal) || n[1].saved() != 1 {
		t.Errorf("got %v after %d transfers, want the engine's error after one", err, n[1].saved())
	}
	n[0].noParts(t)
}

func TestTransferSkipsASourceThatCannotSave(t *testing.T) {
	n := newNodes(t, 3)
	n[1].build("app:1", size)
	n[1].incomplete = true
	n[2].build("app:1", size)

	both := n[0].Find(t.Context(), "app:1", []peer.ID{n[1].host.ID(), n[2].host.ID()})
	if err := n[0].Transfer(t.Context(), "app:1", both[:1], func(string) {}); !errors.Is(err, runtime.ErrIncomplete) {
		t.Errorf("from the first source: got %v, want %v", err, runtime.ErrIncomplete)
	}
	if err := n[0].Transfer(t.Context(), "app:1", both, func(string) {}); err != nil || n[1].saved() > 0 {
		t.Errorf("from both: got %v and %d transfers from the first, want success and none", err, n[1].saved())
	}
}

// TestWholeImageFollowsAPartialOne has two engines that claim to have the only layer of an image, and then need it after all.
func TestWholeImageFollowsAPartialOne(t *testing.T) {
	n := newNodes(t, 3)
	var archive bytes.Buffer
	out := tar.NewWriter(&archive)
	for name, content := range map[string]string{"layer.tar": strings.Repeat("x", size), "manifest.json": `[{"Layers":["layer.tar"]}]`} {
		testkit.Must(t, out.WriteHeader(&tar.Header{Name: name, Size: int64(len(content))}))
		_, err := io.WriteString(out, content)
		testkit.Must(t, err)
	}
	testkit.Must(t, out.Close())
	id := idOf(archive.Bytes())
	n[0].has[id] = archive.Bytes()
	image, err := n[0].FindImage(t.Context(), id)
	testkit.Must(t, err)

	for _, to := range n[1:] {
		to.mu.Lock()
		to.present = 1
		to.mu.Unlock()
		testkit.Must(t, n[0].Push(t.Context(), to.host.ID(), "app:1", image, func(string) {}))
		if got := to.named("app:1"); got != id || len(to.loads) != 2 || to.loads[0] > size/100 {
			t.Errorf("got the image %q after archives of %v bytes, want %s after a small one and a whole one", got, to.loads, id)
		}
	}
}

// TestCopy has ten tasks that need an image at the same time. The node gets it once.
func TestCopy(t *testing.T) {
	n := newNodes(t, 3)
	id := n[2].build("app:1", size)
	found := n[0].Find(t.Context(), "app:1", []peer.ID{n[1].host.ID(), n[2].host.ID()})
	if len(found) != 1 || found[0].Node != n[2].host.ID() || found[0].ID != id {
		t.Fatalf("Find = %+v, want %s at the third node", found, id)
	}
	var tasks sync.WaitGroup
	for i := range 10 {
		tasks.Go(func() {
			if err := n[0].Transfer(t.Context(), fmt.Sprintf("app:%d", i), found, func(string) {}); err != nil {
				t.Errorf("Copy: %v", err)
			}
		})
	}
	tasks.Wait()
	if n[2].saved() != 1 || len(n[0].names) != 10 || len(n[0].has) != 1 {
		t.Errorf("it was saved %d times and has %d names, want once and 10", n[2].saved(), len(n[0].names))
	}
	n[0].noParts(t)
}

// TestCopyGoesOn has a source that breaks off several times. What has arrived is not sent again, and
// another source goes on with it.
func TestCopyGoesOn(t *testing.T) {
	n := newNodes(t, 3)
	id := n[1].build("app:1", size)
	n[2].build("app:1", size)
	n[1].breaks = func(read int64) bool { return read > size/2 }
	var told []string
	found := n[0].Find(t.Context(), "app:1", []peer.ID{n[1].host.ID(), n[2].host.ID()})
	if err := n[0].Transfer(t.Context(), "app:1", found, func(detail string) { told = append(told, detail) }); err != nil {
		t.Fatalf("Copy: %v", err)
	}
	if _, err := n[0].FindImage(t.Context(), id); err != nil {
		t.Errorf("the image is not there: %v", err)
	}
	at := slices.IndexFunc(told, func(s string) bool { return strings.HasSuffix(s, n[2].host.ID().String()) })
	if at < 0 || strings.HasPrefix(told[at], "0%") {
		t.Errorf("it told %q, want that the second source goes on where the first broke off", told)
	}
	n[0].noParts(t)
}

// TestCopyAfterABreak breaks the data connection in the middle. The rest comes over a new one.
func TestCopyAfterABreak(t *testing.T) {
	n := newNodes(t, 2)
	n[1].build("app:1", 16*size)
	var once sync.Once
	n[1].breaks = func(read int64) bool {
		if read > 8*size {
			once.Do(func() {
				for _, c := range n[1].host.Network().Conns() {
					if p2p.IsData(c.RemotePeer()) {
						_ = c.Close()
					}
				}
			})
		}
		return false
	}
	var told []string
	found := n[0].Find(t.Context(), "app:1", []peer.ID{n[1].host.ID()})
	if err := n[0].Transfer(t.Context(), "app:1", found, func(detail string) { told = append(told, detail) }); err != nil {
		t.Fatalf("Copy: %v", err)
	}
	if n[1].saved() != 2 || strings.HasPrefix(told[len(told)-2], "0%") {
		t.Errorf("it was saved %d times, and told %q; want twice, and that it went on", n[1].saved(), told)
	}
	n[0].noParts(t)
}

// TestCopyRefusesAnotherImage has a source that sends something else than it has promised.
func TestCopyRefusesAnotherImage(t *testing.T) {
	n := newNodes(t, 3)
	id := n[1].build("app:1", size)
	n[2].build("app:1", size)
	n[1].has[id] = []byte("something else")
	both := n[0].Find(t.Context(), "app:1", []peer.ID{n[1].host.ID(), n[2].host.ID()})
	if err := n[0].Transfer(t.Context(), "app:1", both[:1], func(string) {}); !errors.Is(err, runtime.ErrOtherImage) {
		t.Errorf("Copy: %v, want ErrOtherImage", err)
	}
	if len(n[0].has) > 0 || len(n[0].names) > 0 {
		t.Error("the other image was loaded")
	}
	if err := n[0].Transfer(t.Context(), "app:1", both, func(string) {}); err != nil {
		t.Errorf("the second source has the image: %v", err)
	}
	n[0].noParts(t)
}

// TestPush hands an image to a node, then to one that is for another processor. At last the user gives up.
func TestPush(t *testing.T) {
	n := newNodes(t, 2)
	id := n[0].build("app:1", size)
	image, err := n[0].FindImage(t.Context(), "app:1")
	testkit.Must(t, err)
	to := n[1].host.ID()
	if err := n[0].Push(t.Context(), to, "app:1", image, func(string) {}); err != nil || n[1].named("app:1") != id {
		t.Errorf("Push: %v; the other node has %q, want %s", err, n[1].named("app:1"), id)
	}
	foreign := image
	foreign.Arch = "arm64"
	if err := n[0].Push(t.Context(), to, "app:2", foreign, func(string) {}); err == nil || !strings.Contains(err.Error(), "for arm64") {
		t.Errorf("Push: %v, want that the image is for arm64", err)
	}
	ctx, giveUp := context.WithCancel(t.Context())
	n[0].build("app:3", 2*size)
	n[0].mu.Lock()
	n[0].breaks = func(int64) bool {
		giveUp()
		return true
	}
	n[0].mu.Unlock()
	image, err = n[0].FindImage(t.Context(), "app:3")
	if err != nil {
		t.Fatal(err)
	}
	if err := n[0].Push(ctx, to, "app:3", image, func(string) {}); err == nil {
		t.Error("Push succeeded although its context has ended")
	}
}

func TestFetchCopiesOnlyATagThatTheSourceHas(t *testing.T) {
	for tag, want := range map[string]string{
		"app:1":            "app:1",
		"blog:1":           "blog:orch-ID", // the source has another image with this tag
		"localhost:5/wiki": "localhost:5/wiki:orch-ID",
	} {
		n := newNodes(t, 2)
		n[1].build("blog:1", 2)
		id := n[1].build("app:1", 1)
		n[1].names[tag+"@"+id] = id
		testkit.Must(t, n[0].Fetch(t.Context(), "app", runtime.Spec{Image: tag + "@" + id, Pull: "never"}, func(api.TaskState, string) {}))

		want = strings.Replace(want, "ID", id[7:19], 1) + "@" + id
		if got := n[0].names; len(got) != 1 || got[want] != id {
			t.Errorf("%s: got the names %v, want only %s", tag, got, want)
		}
	}
}
