package htpasswd

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	penalty  = time.Second      // for which a client's next password waits after a wrong one
	patience = 10 * time.Second // for which a password waits to be checked
)

// The errors of [Checker.Check].
var (
	ErrWrong = errors.New("the user or the password is wrong")
	ErrBusy  = errors.New("too many passwords wait to be checked")
)

// A Checker checks the passwords of all files of a node. It is safe for concurrent use.
type Checker struct{ hashing *semaphore.Weighted }

// NewChecker returns a Checker that hashes on half of the cores at most.
func NewChecker() *Checker {
	return &Checker{semaphore.NewWeighted(int64(max(1, runtime.GOMAXPROCS(0)/2)))}
}

// Check returns nil if f has the user with that password.
//
// The passwords of one client take turns, also the right ones, and a client that leaves early keeps its penalty. Otherwise a client could
// send many guesses at once, and see which is answered without delay.
func (c *Checker) Check(ctx context.Context, f *File, client, user, password string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	end, ok := f.turns.await(ctx, client)
	if !ok {
		return ErrBusy
	}
	if err := c.compare(ctx, f, user, password); err != nil {
		time.AfterFunc(penalty, end)
		return err
	}
	end()
	return nil
}

func (c *Checker) compare(ctx context.Context, f *File, user, password string) error {
	if f.recognizes(user, password) {
		return nil
	}
	if c.hashing.Acquire(ctx, 1) != nil {
		return ErrBusy
	}
	defer c.hashing.Release(1)
	if !f.matches(user, password) {
		return ErrWrong
	}
	return nil
}

// turns has a queue for each client that has a turn or waits for one. The zero value has none.
type turns struct {
	mu     sync.Mutex
	queues map[string]*queue
}

type queue struct {
	turn   *semaphore.Weighted
	length int // guarded by the mutex of turns
}

// await waits for the client's turn, and returns the function that ends it. It returns false if ctx ends first.
func (t *turns) await(ctx context.Context, client string) (end func(), ok bool) {
	q := t.join(client)
	if q.turn.Acquire(ctx, 1) != nil {
		t.leave(client)
		return nil, false
	}
	return func() {
		q.turn.Release(1)
		t.leave(client)
	}, true
}

func (t *turns) join(client string) *queue {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.queues == nil {
		t.queues = map[string]*queue{}
	}
	if t.queues[client] == nil {
		t.queues[client] = &queue{turn: semaphore.NewWeighted(1)}
	}
	t.queues[client].length++
	return t.queues[client]
}

func (t *turns) leave(client string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.queues[client].length--
	if t.queues[client].length == 0 {
		delete(t.queues, client)
	}
}
