package replica

import (
	"context"
	"slices"
	"sync"
	"time"
)

// lockLease is how long a writer may hold a topic's lock. It needs one round trip, unless it stalls or dies.
const lockLease = time.Second

// topicLocks are the write locks of the topics whose first arbiter this node is. They exist only in memory. The zero value is ready to use.
type topicLocks struct {
	mu     sync.Mutex
	queues map[string][]*lockRequest // by topic, in the order of arrival; the first holds the lock
}

// A lockRequest is one writer's place in the queue for a lock.
type lockRequest struct {
	id       string
	granted  chan struct{}
	released chan struct{}
	lease    *time.Timer // nil until the lock is granted
}

// await takes a topic's lock under the given ID. Without an ID, it waits for the present holder, whose write may have been acknowledged
// already. It returns false if that takes longer than wait. A wait of 0 ignores the lock.
func (t *topicLocks) await(ctx context.Context, topic, id string, wait time.Duration) bool {
	if wait <= 0 {
		return true
	}
	done := t.enqueue(topic, id)
	if done == nil {
		return true
	}

	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	select {
	case <-done:
		return true
	case <-ctx.Done():
		t.release(topic, id)
		return false
	}
}

// enqueue returns a channel that is closed when the caller of await may continue, or nil if a reader need not wait.
func (t *topicLocks) enqueue(topic, id string) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()

	queue := t.queues[topic]
	if id == "" && len(queue) == 0 {
		return nil
	}
	if id == "" {
		return queue[0].released
	}
	if i := indexOfLock(queue, id); i >= 0 {
		return queue[i].granted // the request has arrived twice
	}

	request := &lockRequest{id: id, granted: make(chan struct{}), released: make(chan struct{})}
	t.setQueue(topic, append(queue, request))
	return request.granted
}

// release ends a writer's hold on a lock, or its wait for it. It ignores an unknown ID.
func (t *topicLocks) release(topic, id string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	queue := t.queues[topic]
	i := indexOfLock(queue, id)
	if i < 0 {
		return
	}

	if lease := queue[i].lease; lease != nil {
		lease.Stop()
	}
	close(queue[i].released)
	t.setQueue(topic, slices.Delete(queue, i, i+1))
}

// setQueue replaces a topic's queue, and grants the lock to its first writer. The caller holds t.mu.
func (t *topicLocks) setQueue(topic string, queue []*lockRequest) {
	if len(queue) == 0 {
		delete(t.queues, topic)
		return
	}
	if t.queues == nil {
		t.queues = map[string][]*lockRequest{}
	}
	t.queues[topic] = queue

	if first := queue[0]; first.lease == nil {
		first.lease = time.AfterFunc(lockLease, func() { t.release(topic, first.id) })
		close(first.granted)
	}
}

func indexOfLock(queue []*lockRequest, id string) int {
	return slices.IndexFunc(queue, func(request *lockRequest) bool { return request.id == id })
}
