package rig

import (
	"flag"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// A queue lets a limited number of tests run at a time. Package testing does that too, but in no
// fixed order, and it counts tests that only wait.
type queue struct {
	mu      sync.Mutex // guards what follows
	free    int        // how many more tests may run
	waiting []turn     // by rank, and within a rank as they came
}

// A turn is the place of a test in a queue.
type turn struct {
	rank  int
	begun chan struct{} // closed when the test may run
}

// The ranks of tests, in the order in which they start.
const (
	RankQuiet = iota
	rankLong
	rankUsual
)

// Turns is the queue of the parallel tests.
var Turns queue

// limitTurns has turns keep the limit of -test.parallel, in place of package testing.
func limitTurns() error {
	flag.Parse()
	limit := flag.Lookup("test.parallel").Value
	var err error
	Turns.free, err = strconv.Atoi(limit.String())
	if err != nil {
		return err
	}
	return limit.Set("1000")
}

// Parallel is t.Parallel for the tests of real nodes. It returns when it is the test's turn. A subtest must not call it: the turns would go
// to tests that cannot run before its parent has ended.
func Parallel(t *testing.T) {
	t.Helper()
	Turns.Await(t, rankUsual)
}

// ParallelLong is [Parallel] for a long test, which starts before the others. The test may call idle
// when it has little left to do but wait: then another one starts.
func ParallelLong(t *testing.T) (idle func()) {
	t.Helper()
	return Turns.Await(t, rankLong)
}

// Await returns when it is the turn of t. The turn ends with the test, or when end is called.
func (q *queue) Await(t *testing.T, rank int) (end func()) {
	t.Helper()
	testkit.Integration(t)

	own := turn{rank, make(chan struct{})}
	q.mu.Lock()
	q.waiting = append(q.waiting, own)
	slices.SortStableFunc(q.waiting, func(a, b turn) int { return a.rank - b.rank })
	q.mu.Unlock()
	t.Parallel() // returns when all tests are in the queue
	began := time.Now()
	q.admit(0)
	<-own.begun
	t.Attr("queued", time.Since(began).Round(time.Millisecond).String()) // .ci/suite subtracts it from the test's time
	end = sync.OnceFunc(func() { q.admit(1) })
	t.Cleanup(end)
	return end
}

// admit notes that so many turns have ended, and starts the tests for which there is room.
func (q *queue) admit(ended int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.free += ended; q.free > 0 && len(q.waiting) > 0; q.free-- {
		close(q.waiting[0].begun)
		q.waiting = q.waiting[1:]
	}
}
