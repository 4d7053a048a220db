package volumes

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// This file has what a node remembers from one search for volumes to the next.

// A deploy searches many times, so a slow node must not delay each search by the full timeout.
const (
	searchMemory       = time.Minute     // how long a timeout, a slow answer or a find is remembered
	shortSearchTimeout = 2 * time.Second // the timeout after a recent timeout
	slowAnswer         = time.Second     // dry runs reuse an answer that took this long
)

// searchState is what a node remembers of recent searches.
type searchState struct {
	timedOut recent[api.NodeID, struct{}]                 // the node's own ID stands for its engine
	answers  recent[string, *policy.Find]                 // this node's slow answers, by volume
	shared   recent[string, map[api.NodeID][]policy.Find] // by volume, what the last search of any node found
}

// withTimeout runs a query of the node. The query gets only the short timeout if the node has
// recently used up the full one, and has not answered since.
func (s *searchState) withTimeout(
	ctx context.Context, node api.NodeID, full, short time.Duration, query func(context.Context) (answered bool),
) {
	timeout := full
	_, timedOutBefore := s.timedOut.get(node)
	if timedOutBefore {
		timeout = short
	}

	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answered := query(limited)

	if answered || limited.Err() == nil {
		s.timedOut.forget(node)
	} else if ctx.Err() == nil && !timedOutBefore {
		s.timedOut.put(node, struct{}{})
	}
}

// shareFinds sends the finds of a search to all nodes. The node that schedules a waiting task may
// itself have the data. If it reboots, its successor must not start the task without that data.
func (m *Manager) shareFinds(ctx context.Context, nodes []api.NodeID, result policy.Search) {
	var calls sync.WaitGroup
	for _, name := range result.Volumes {
		req := rpc.FindsRequest{Volume: name, Finds: map[api.NodeID][]policy.Find{}}
		for _, find := range result.Finds {
			if find.Volume == name && find.HasData() {
				req.Finds[find.Node] = append(req.Finds[find.Node], find)
			}
		}
		if earlier, _ := m.searches.shared.get(name); len(req.Finds)+len(earlier) == 0 {
			continue
		}

		for _, node := range nodes {
			// The next search repeats a message that is lost.
			calls.Go(func() { _, _ = rpc.ShareFinds.Call(ctx, m.state.RPC, node, req) })
		}
	}
	calls.Wait()
}

func (m *Manager) serveShareFinds(_ context.Context, req rpc.FindsRequest) (rpc.Empty, error) {
	m.searches.shared.put(req.Volume, req.Finds)
	return rpc.Empty{}, nil
}

// sharedFinds returns what recent searches of any node have found of the volumes.
func (s *searchState) sharedFinds(names []string) *policy.Search {
	var earlier policy.Search
	for _, name := range names {
		byNode, _ := s.shared.get(name)
		for node, finds := range byNode {
			earlier.Add(node, finds, "")
		}
	}
	return &earlier
}

// recent is a map whose entries expire after searchMemory. It is safe for concurrent use.
type recent[K comparable, V any] struct {
	mu      sync.Mutex
	entries map[K]recentEntry[V]
}

type recentEntry[V any] struct {
	value V
	added time.Time
}

func (r *recent[K, V]) get(key K) (V, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	maps.DeleteFunc(r.entries, func(_ K, entry recentEntry[V]) bool { return time.Since(entry.added) >= searchMemory })
	entry, ok := r.entries[key]
	return entry.value, ok
}

func (r *recent[K, V]) put(key K, value V) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.entries == nil {
		r.entries = map[K]recentEntry[V]{}
	}
	r.entries[key] = recentEntry[V]{value: value, added: time.Now()}
}

func (r *recent[K, V]) forget(key K) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.entries, key)
}
