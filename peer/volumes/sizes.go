package volumes

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	sizesTTL  = 5 * time.Minute        // measuring reads every inode, so an open dashboard must not repeat it all the time
	sizesWait = 500 * time.Millisecond // how long a response waits for a new measurement
)

// volumeSizes caches the sizes of this node's volumes. They are measured only on request.
type volumeSizes struct {
	mu       sync.Mutex
	names    []string             // the volumes in the last measurement
	bytes    map[string]api.Bytes // replaced as a whole, never modified in place
	measured time.Time
	done     chan struct{} // closed when the running measurement finishes; nil if none is running
}

// VolumeSizes returns the disk usage of the named volumes on a node. Measuring takes time, so large volumes may appear only in a later
// call.
func (m *Manager) VolumeSizes(ctx context.Context, node api.NodeID) (map[string]api.Bytes, error) {
	if !m.state.View().Node(node).Alive {
		return nil, api.Errorf(api.NodeUnreachable, "node %s is unreachable", m.state.NameOf(node))
	}
	resp, err := rpc.VolumeSizes.Call(ctx, m.state.RPC, node, rpc.Empty{})
	return resp.Sizes, err
}

// serveVolumeSizes returns the cached disk usage of this node's named volumes, excluding copies and shared storage. If the cache is stale,
// it starts a new measurement and waits up to sizesWait for the result.
func (m *Manager) serveVolumeSizes(ctx context.Context, _ rpc.Empty) (rpc.VolumeSizesResponse, error) {
	const anyName = ""
	all, err := status.Volumes(m.state.View(), anyName)
	if err != nil {
		return rpc.VolumeSizesResponse{}, err
	}
	if !m.canCopy {
		return rpc.VolumeSizesResponse{}, nil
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

// beginMeasuring starts measuring the named volumes in the background, and returns a channel that is closed when it has finished. It
// returns nil if the cached sizes are still fresh, or if a measurement is already running.
func (m *Manager) beginMeasuring(names []string) <-chan struct{} {
	cache := &m.sizes
	cache.mu.Lock()
	defer cache.mu.Unlock()

	running := cache.done != nil
	fresh := time.Since(cache.measured) < sizesTTL && slices.Equal(names, cache.names)
	if running || fresh {
		return nil
	}

	cache.names = names
	cache.done = make(chan struct{})
	go func() {
		sizes := m.measureVolumes(m.state.Ctx, names)
		cache.finishMeasuring(sizes)
	}()
	return cache.done
}

// finishMeasuring stores the result of the running measurement, and wakes the request that waits for it.
func (s *volumeSizes) finishMeasuring(sizes map[string]api.Bytes) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.bytes = sizes
	s.measured = time.Now()
	close(s.done)
	s.done = nil
}

// measureVolumes returns the disk usage of each named volume. Unreadable volumes are omitted.
func (m *Manager) measureVolumes(ctx context.Context, names []string) map[string]api.Bytes {
	sizes := map[string]api.Bytes{}
	for _, name := range names {
		files, err := m.state.DriverWith[runtime.FilesDriver]().VolumeFiles(ctx, name)
		if err != nil {
			continue
		}
		if size, err := paths.DiskUsage(ctx, files.Dir); err == nil {
			sizes[name] = size
		}
	}
	return sizes
}
