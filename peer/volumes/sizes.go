package volumes

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	sizesTTL  = 5 * time.Minute        // measuring reads every inode, so an open dashboard must not repeat it all the time
	sizesWait = 500 * time.Millisecond // how long a response waits for a new measurement
)

// volumeSizes caches the sizes of this node's volumes. They are measured only on request.
type volumeSizes struct {
	mu       sync.Mutex
	names    []string             // of the volumes in the last measurement
	bytes    map[string]api.Bytes // replaced, and never changed
	measured time.Time
	done     chan struct{} // closed at the end of the measurement that is under way; nil if there is none
}

// VolumeSizes returns the disk space of the named volumes that a node uses. Large volumes may be missing until a later call.
func (m *Manager) VolumeSizes(ctx context.Context, node api.NodeID) (map[string]api.Bytes, error) {
	if !m.state.View().Node(node).Alive {
		return nil, api.Errorf(api.NodeUnreachable, "node %s is down", m.state.NameOf(node))
	}
	resp, err := rpc.VolumeSizes.Call(ctx, m.state.RPC, node, rpc.Empty{})
	return resp.Sizes, err
}

func (m *Manager) serveVolumeSizes(ctx context.Context, _ rpc.Empty) (resp rpc.VolumeSizesResponse, _ error) {
	all, err := status.Volumes(m.state.View(), "")
	if err != nil || !m.canCopy {
		return resp, err
	}

	var names []string
	for _, v := range all {
		if v.Node == m.state.ID && !v.Copy && !v.Shared {
			names = append(names, v.Name)
		}
	}
	if done := m.beginMeasuring(names); done != nil {
		select {
		case <-done:
		case <-ctx.Done():
		case <-time.After(sizesWait):
		}
	}

	m.sizes.mu.Lock()
	defer m.sizes.mu.Unlock()
	return rpc.VolumeSizesResponse{Sizes: m.sizes.bytes}, nil
}

// beginMeasuring measures the named volumes in the background, and returns a channel that is closed afterwards. It returns nil if their
// sizes are fresh, or if a measurement is under way.
func (m *Manager) beginMeasuring(names []string) <-chan struct{} {
	s := &m.sizes
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done != nil || time.Since(s.measured) < sizesTTL && slices.Equal(names, s.names) {
		return nil
	}

	s.names = names
	s.done = make(chan struct{})
	go func() {
		bytes := m.measureVolumes(m.state.Ctx, names)

		s.mu.Lock()
		defer s.mu.Unlock()
		s.bytes = bytes
		s.measured = time.Now()
		close(s.done)
		s.done = nil
	}()
	return s.done
}

// measureVolumes returns the disk space of those of the named volumes that can be read.
func (m *Manager) measureVolumes(ctx context.Context, names []string) map[string]api.Bytes {
	sizes := map[string]api.Bytes{}
	for _, name := range names {
		files, err := state.DriverWith[runtime.FilesDriver](m.state).VolumeFiles(ctx, name)
		if err != nil {
			continue
		}
		if size, err := diskUsage(ctx, files.Dir); err == nil {
			sizes[name] = size
		}
	}
	return sizes
}

// diskUsage returns the disk space of the files below dir. Hard links share the space of their file.
func diskUsage(ctx context.Context, dir string) (size api.Bytes, err error) {
	const blockSize = 512
	err = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // tasks keep writing
			return nil
		}
		if err != nil {
			return err
		}
		if stat, ok := info.Sys().(*syscall.Stat_t); ok && info.Mode().IsRegular() {
			size += api.Bytes(stat.Blocks * blockSize / max(1, int64(stat.Nlink)))
		}
		return ctx.Err()
	})
	return size, err
}
