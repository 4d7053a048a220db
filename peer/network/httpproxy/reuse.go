package httpproxy

import (
	"sync"
	"time"
)

// reusePause is how long a task that keeps connections alive gets a new one for each request, after one has ended under a request.
const reusePause = time.Minute

// A reuse learns whether a connection to a task can take a second request. Some servers, such as uWSGI with --http-socket, close each one
// after its answer without saying so, and a request that is sent just then is lost.
type reuse struct {
	mu        sync.Mutex
	keepAlive keepAlive
	lostAt    time.Time // when a request was last lost; zero if none was
}

// A keepAlive is what a task does with a connection after an answer that leaves it open.
type keepAlive int

const (
	unknown keepAlive = iota
	keeps             // it has answered a second request
	closes            // it has closed a connection, and has never answered a second request
)

func (r *reuse) isSafe() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.keepAlive != closes && (r.lostAt.IsZero() || time.Since(r.lostAt) >= reusePause)
}

// noteAnswer notes that the task has answered on a connection from the pool.
func (r *reuse) noteAnswer() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keepAlive = keeps
}

// noteClosed notes that the task has closed a connection of the pool. Any server does that now and then, as when it replaces a worker.
func (r *reuse) noteClosed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.keepAlive == unknown {
		r.keepAlive = closes
	}
}

// noteLost notes that a connection from the pool has ended under a request.
func (r *reuse) noteLost() {
	r.noteClosed()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lostAt = time.Now()
}
