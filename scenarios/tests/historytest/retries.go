package historytest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	// attemptTimeout is how long a client waits for one node before it retries at another.
	attemptTimeout = time.Second
	// clientPause follows each job and each failed attempt.
	clientPause = 100 * time.Millisecond
)

// RunWithRetries has the clients submit at-most-once jobs, wait for them and remove every second one, until injectFaults returns. They
// retry as the manual says, behind a proxy that does not cancel the attempts that have timed out. RunWithRetries waits for those too, and
// returns the names of the removed jobs.
func (w Workload) RunWithRetries(ctx context.Context, injectFaults func()) []string {
	running, stop := context.WithCancel(ctx)
	defer stop()

	removed := make([][]string, w.Clients)
	var requests sync.WaitGroup
	for number := range w.Clients {
		client := retrier{Workload: w, random: rand.New(rand.NewPCG(w.Seed, uint64(number))), requests: &requests}
		requests.Go(func() {
			for i := 0; timing.Sleep(running, clientPause); i++ {
				name := fmt.Sprintf("%s-%d-%d", w.Job.Name, number, i)
				client.run(ctx, name)
				if i%2 == 0 && client.remove(ctx, name) {
					removed[number] = append(removed[number], name)
				}
			}
		})
	}

	injectFaults()
	stop()
	requests.Wait()
	return slices.Concat(removed...)
}

// A retrier is one client of [Workload.RunWithRetries].
type retrier struct {
	Workload
	random   *rand.Rand
	requests *sync.WaitGroup
}

func (r retrier) run(ctx context.Context, name string) {
	job := r.Job
	job.Name = name
	job.Type = api.BatchJob
	job.Restart.Policy = "no"
	r.retry(ctx, func(node api.Service) error {
		_, err := node.Submit(ctx, job, api.WriteOptions{Key: "create " + name})
		return err
	})

	// The job need not complete, because its awarder may be down.
	brief, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	_, _, _ = r.Node(r.random.IntN(r.Nodes)).WaitJob(brief, name, api.GoalComplete)
}

func (r retrier) remove(ctx context.Context, name string) bool {
	return r.retry(ctx, func(node api.Service) error {
		_, err := node.Remove(ctx, name, api.WriteOptions{Key: "remove " + name})
		return err
	})
}

// retry sends a request to random nodes, and reports whether one has acknowledged it before ctx ended.
func (r retrier) retry(ctx context.Context, request func(api.Service) error) bool {
	for {
		node := r.Node(r.random.IntN(r.Nodes))
		result := make(chan error, 1)
		r.requests.Go(func() { result <- request(node) })

		select {
		case err := <-result:
			if err == nil {
				return true
			}
		case <-time.After(attemptTimeout):
		}
		if !timing.Sleep(ctx, clientPause) {
			return false
		}
	}
}
