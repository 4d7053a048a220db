// Package volumetest provides tests with connected nodes, and with fake engines whose volumes are plain directories.
package volumetest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/p2p"
	"github.com/exitae337/orchestergo/gossip/transport/p2p/p2ptest"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/peer/volumes/aside"
	"github.com/exitae337/orchestergo/runtime"
)

// Engine is a fake runtime.FilesDriver whose volumes are below a temporary directory of the test.
type Engine struct {
	runtime.FilesDriver
	Flat bool // the volumes are bound to host directories that share one parent
	dir  string

	mu         sync.Mutex // guards the fields below
	made       map[string]int64
	writers    []string
	unreadable error
}

// NewEngine returns an engine without volumes.
func NewEngine(t testing.TB) *Engine {
	t.Helper()
	return &Engine{dir: t.TempDir(), made: map[string]int64{}}
}

// SetWriters sets the containers that the engine reports as writing to every volume.
func (e *Engine) SetWriters(containers ...string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.writers = containers
}

// SetUnreadable makes VolumeFiles fail with the error why. With nil, it works again.
func (e *Engine) SetUnreadable(why error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unreadable = why
}

// At returns the data directory of a volume.
func (e *Engine) At(name string) string {
	if e.Flat {
		return filepath.Join(e.dir, "project", name)
	}
	return filepath.Join(e.dir, name, "_data")
}

// VolumeFiles implements runtime.FilesDriver.
func (e *Engine) VolumeFiles(_ context.Context, name string) (runtime.VolumeFiles, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	made, ok := e.made[name]
	switch {
	case e.unreadable != nil:
		return runtime.VolumeFiles{}, e.unreadable
	case !ok:
		return runtime.VolumeFiles{}, runtime.ErrNoVolume
	}
	files := runtime.VolumeFiles{Made: made, Dir: e.At(name), Writers: e.writers}
	if e.Flat {
		files.Options = api.NamedVolume(name, files.Dir).Options
	}
	if _, err := os.Stat(files.Dir); os.IsNotExist(err) {
		return files, runtime.ErrNoDirectory
	}
	return files, nil
}

// MakeVolume implements runtime.VolumeDriver.
func (e *Engine) MakeVolume(_ context.Context, v api.Volume, made int64) (runtime.Volume, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, ok := e.made[v.Source]; !ok {
		e.made[v.Source] = made
	}
	return runtime.Volume{Made: e.made[v.Source]}, os.MkdirAll(e.At(v.Source), 0o755)
}

// MakeTaskVolume implements runtime.FilesDriver. Unlike a real engine, it does not remember the volume's task.
func (e *Engine) MakeTaskVolume(ctx context.Context, v runtime.TaskVolume) error {
	_, err := e.MakeVolume(ctx, api.NamedVolume(v.Name, ""), 0)
	return err
}

// RemoveVolume implements runtime.VolumeDriver. Unlike a real engine, it ignores the incarnation.
func (e *Engine) RemoveVolume(_ context.Context, name string, _ int64) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.made, name)
	if e.Flat {
		return nil // an engine does not delete a host directory
	}
	return os.RemoveAll(filepath.Dir(e.At(name)))
}

// LostVolumes implements runtime.VolumeDriver.
func (e *Engine) LostVolumes(_ context.Context, names []string) (lost []string, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, name := range names {
		if _, ok := e.made[name]; !ok {
			lost = append(lost, name)
		}
	}
	return lost, nil
}

// Saver returns an aside.Saver for the engine. It names the new volumes VOLUME.aside1, VOLUME.aside2 and so on.
func (e *Engine) Saver() *aside.Saver {
	count := 0
	return &aside.Saver{
		Engine: e,
		Name: func(volume string) string {
			count++
			return fmt.Sprint(volume, ".aside", count)
		},
		Record: func(context.Context, aside.Record) error { return nil },
		Notify: func(string, api.EventType, string) {},
	}
}

// Node is a test node: a fake engine, and connections to other nodes.
type Node struct {
	*Engine
	Host   host.Host
	Tunnel *tunnel.Tunnel
}

// New returns n nodes, the first of which is connected to all others. They are closed when the test ends.
func New(t testing.TB, n int) (nodes []*Node) {
	t.Helper()
	for range n { // engines first, so that their directories are removed after the nodes have stopped
		nodes = append(nodes, &Node{Engine: NewEngine(t)})
	}
	for i, linked := range p2ptest.NewTunnelHosts(t, n) {
		nodes[i].Host, nodes[i].Tunnel = linked.Host, linked.Tunnel
	}
	return nodes
}

// Break closes all data connections of the node, as a network failure would.
func (n *Node) Break() {
	for _, c := range n.Host.Network().Conns() {
		if p2p.IsData(c.RemotePeer()) {
			_ = c.Close()
		}
	}
}
