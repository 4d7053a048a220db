package live

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// warmUpLimit is how long a job has to answer its first request on every node.
const warmUpLimit = time.Minute

// A visit is the stream of requests to one job.
type visit struct {
	endpoint experiment.Endpoint
	stop     chan struct{}  // closed to stop sending
	pending  sync.WaitGroup // the sender and its open requests

	mu       sync.Mutex // guards requests
	requests []results.Request
}

// visit starts sending requests to a job, in place of an earlier visit of it. It first waits until the job answers on every live node,
// so that its start does not count as an outage.
func (x *run) visit(ctx context.Context, s experiment.Step) error {
	endpoint, _ := experiment.EndpointOf(x.jobs[s.Job]) // the parser has checked that there is one

	if x.visits[s.Job] == nil {
		err := lab.Within(ctx, warmUpLimit, s.Job+" answers at "+endpoint.URL, func(context.Context) error {
			return each(x.liveNodes(), func(n *lab.Node) error { return get(ctx, n, endpoint) })
		})
		if err != nil {
			return &Unfinished{err.Error() + x.why(ctx, s.Job)}
		}
	}
	x.stopVisit(s.Job)

	v := &visit{endpoint: endpoint, stop: make(chan struct{})}
	x.visits[s.Job] = v
	v.pending.Go(func() { x.send(ctx, v, s.Rate) })
	return nil
}

// send sends requests until the visit is stopped. It does not wait for answers, since an outage would then lower the rate and so hide
// most of its own failures.
func (x *run) send(ctx context.Context, v *visit, rate int) {
	tick := time.NewTicker(time.Second / time.Duration(rate))
	defer tick.Stop()

	for {
		sent := time.Now()
		for _, n := range x.liveNodes() {
			v.pending.Go(func() {
				err := get(ctx, n, v.endpoint)
				r := results.Request{Node: n.Name, At: seconds(sent.Sub(x.began)), Took: seconds(time.Since(sent)), Err: err}

				v.mu.Lock()
				defer v.mu.Unlock()
				v.requests = append(v.requests, r)
			})
		}

		select {
		case <-tick.C:
		case <-v.stop:
			return
		}
	}
}

// stopVisit stops the visit of a job, if it has one, waits for the open requests, and records the outcome.
func (x *run) stopVisit(job string) {
	v := x.visits[job]
	if v == nil {
		return
	}
	delete(x.visits, job)
	close(v.stop)
	v.pending.Wait()

	x.mu.Lock()
	defer x.mu.Unlock()
	x.events = append(x.events, results.RequestEvents(job, v.requests, x.events)...)
}

// liveNodes returns the nodes whose host works, including those whose agent is restarting.
func (x *run) liveNodes() []*lab.Node {
	c := x.cluster()
	return slices.DeleteFunc(x.lab.Nodes(), func(n *lab.Node) bool {
		state := c.Node(n.Name)
		return state == nil || state.Down || state.Frozen
	})
}

// get sends one request from a node, and reads the answer. It follows no redirect.
func get(ctx context.Context, from *lab.Node, to experiment.Endpoint) error {
	ctx, cancel := context.WithTimeout(ctx, experiment.RequestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, to.URL, nil)
	if err != nil {
		return err
	}

	transport := &http.Transport{
		DisableKeepAlives: true, // Go retries a request that fails on a reused connection
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return from.Dial(ctx, to.Address) },
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("status %s", response.Status)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return err
}
