package soak

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// askFor is the time limit of a request, since the node may be paused or cut off.
const askFor = 5 * time.Second

// A role is a kind of job. The name of a job begins with it.
type role string

// The roles.
const (
	steady role = "steady" // a service that is never changed; it shows how long repairs take
	web    role = "web"    // a service that is scaled, updated, stopped, started and removed
	slow   role = "slow"   // the same, with a failover_after
	frozen role = "frozen" // a service that freezes in a partition; it is scaled and removed
	once   role = "once"   // a batch job; submitted and removed
)

// cast has the roles of the jobs, in turn.
var cast = []role{steady, web, web, once, web, steady, web, slow, frozen, web}

// nameJobs returns the names of that many jobs.
func nameJobs(jobs int) []string {
	names := make([]string, jobs)
	for i := range names {
		names[i] = fmt.Sprintf("%s-%02d", cast[i%len(cast)], i)
	}
	return names
}

func roleOf(name string) role {
	r, _, _ := strings.Cut(name, "-")
	return role(r)
}

// jobOf returns the job to submit. Its environment tells the samples the specification and the
// resources of each task.
func jobOf(name string, w want, takes api.Resources) api.Job {
	j := api.NewJob()
	j.Name = name
	j.Driver = "process"
	j.Replicas = w.replicas
	j.Resources = takes
	j.Command = []string{"sleep", "1000000"}
	j.Env = map[string]string{specVar: w.spec, cpusVar: takes.CPUs.String(), memoryVar: fmt.Sprint(int64(takes.Memory))}
	j.StopTimeout = api.Duration(2 * time.Second)
	switch roleOf(name) {
	case frozen:
		j.OnPartition = "freeze"
	case slow:
		j.FailoverAfter = api.Duration(8 * time.Second)
	case once:
		j.Type, j.Command = api.BatchJob, []string{"sleep", "2"}
	}
	return j
}

// A workload sends requests about jobs to random nodes.
type workload struct {
	lab   *lab.Lab
	jn    *journal
	names []string
	gate  sync.RWMutex // held for writing while no request may be made

	mu      sync.Mutex // guards what follows
	rand    *rand.Rand
	busy    map[string]bool // jobs with a request under way
	serial  int             // of the last specification
	answers map[string]int  // counts "REQUEST: ANSWER"
}

func newWorkload(lab *lab.Lab, jn *journal, names []string, seed uint64) *workload {
	return &workload{lab: lab, jn: jn, names: names, rand: rand.New(rand.NewPCG(seed, 1)),
		busy: map[string]bool{}, answers: map[string]int{}}
}

// run makes requests from several workers until ctx ends. Each worker makes one request in
// every pause.
func (wl *workload) run(ctx context.Context) {
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			tick := time.NewTicker(workerPause)
			defer tick.Stop()
			for {
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
				}
				wl.gate.RLock()
				wl.one(context.WithoutCancel(ctx)) // the last request gets its answer too
				wl.gate.RUnlock()
			}
		})
	}
	wg.Wait()
}

// draw returns a random number below n.
func (wl *workload) draw(n int) int {
	wl.mu.Lock()
	defer wl.mu.Unlock()
	return wl.rand.IntN(n)
}

// claimJob draws a job for the next request. It returns "" if that job has a request under way
// or is never changed.
func (wl *workload) claimJob() string {
	wl.mu.Lock()
	defer wl.mu.Unlock()
	name := wl.names[wl.rand.IntN(len(wl.names))]
	if wl.busy[name] || roleOf(name) == steady {
		return ""
	}
	wl.busy[name] = true
	return name
}

func (wl *workload) release(name string) {
	wl.mu.Lock()
	defer wl.mu.Unlock()
	delete(wl.busy, name)
}

// anyNode returns a random node whose agent runs, or nil. The node may not answer.
func (wl *workload) anyNode() *lab.Node {
	alive := wl.lab.Alive()
	if len(alive) == 0 {
		return nil
	}
	return alive[wl.draw(len(alive))]
}

// one makes a random request about a random job.
func (wl *workload) one(ctx context.Context) {
	name := wl.claimJob()
	if name == "" {
		return
	}
	defer wl.release(name)
	n := wl.anyNode()
	if n == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askFor)
	defer cancel()
	base, ok := wl.base(ctx, n, name)
	if !ok {
		return
	}
	wl.request(ctx, n, name, wl.pick(name, base))
}

// base returns the current version of a job, on which the next request is based. If several may be current, it asks a node, and returns
// false if the response does not tell.
func (wl *workload) base(ctx context.Context, n *lab.Node, name string) (claim, bool) {
	claims := wl.jn.may(name)
	if len(claims) == 1 {
		return claims[0], true
	}
	j, err := n.Service().Job(ctx, name)
	switch {
	case err == nil:
		return wl.jn.seen(name, &j)
	case api.CodeOf(err) == api.JobNotFound:
		return wl.jn.seen(name, nil)
	}
	return claim{}, false
}

// A request is a change of a job.
type request struct {
	what string // for the report
	next claim  // the version that it makes
	do   func(context.Context, api.Service) (api.Written, error)
}

// pick draws a request that fits the current version of a job.
func (wl *workload) pick(name string, base claim) request {
	if base.gone {
		return wl.submit(name)
	}
	for _, c := range wl.jn.may(name) {
		if c.gone && c.incarnation == base.incarnation { // a removal had no answer: repeat it
			return wl.remove(name, base)
		}
	}
	r := roleOf(name)
	dice := wl.draw(100)
	switch {
	case r == once, dice < 12:
		return wl.remove(name, base)
	case base.stopped:
		return wl.edit("start", name, base, func(w *want) { w.stopped = false }, api.Service.Restart)
	case r == frozen, dice < 45:
		replicas := 1 + (base.replicas+wl.draw(3))%4 // never as many as before
		return wl.edit("scale", name, base, func(w *want) { w.replicas = replicas },
			func(s api.Service, ctx context.Context, name string, o api.WriteOptions) (api.Written, error) {
				return s.Scale(ctx, name, replicas, o)
			})
	case dice < 55:
		return wl.edit("stop", name, base, func(w *want) { w.stopped = true }, api.Service.Stop)
	case dice < 65:
		return wl.edit("restart", name, base, func(*want) {}, api.Service.Restart)
	}
	spec, takes := wl.newSpec(), wl.takes()
	return wl.edit("update", name, base, func(w *want) { w.spec = spec },
		func(s api.Service, ctx context.Context, name string, o api.WriteOptions) (api.Written, error) {
			return s.Put(ctx, jobOf(name, want{spec: spec, replicas: base.replicas}, takes), o)
		})
}

// newSpec returns the name of a new specification.
func (wl *workload) newSpec() string {
	wl.mu.Lock()
	defer wl.mu.Unlock()
	wl.serial++
	return fmt.Sprintf("s%d", wl.serial)
}

// takes draws the resources of a task.
func (wl *workload) takes() api.Resources {
	return api.Resources{CPUs: api.CPUs(50 + 50*wl.draw(4)), Memory: api.Bytes(32+32*wl.draw(4)) << 20}
}

func (wl *workload) submit(name string) request {
	w := want{spec: wl.newSpec(), replicas: 1 + wl.draw(4)}
	takes := wl.takes()
	if roleOf(name) == steady {
		w.replicas = 4
	}
	return request{"submit", claim{want: w}, func(ctx context.Context, s api.Service) (api.Written, error) {
		return s.Submit(ctx, jobOf(name, w, takes), api.WriteOptions{})
	}}
}

func (wl *workload) remove(name string, base claim) request {
	next := claim{gone: true, incarnation: base.incarnation, version: base.version + 1}
	return request{"remove", next, func(ctx context.Context, s api.Service) (api.Written, error) {
		return s.Remove(ctx, name, api.WriteOptions{IfMatch: base.etag})
	}}
}

// edit returns a request that changes a job. Like a removal, it is sent with If-Match, so that
// it fails unless base is the current version.
func (wl *workload) edit(what, name string, base claim, change func(*want),
	do func(api.Service, context.Context, string, api.WriteOptions) (api.Written, error)) request {
	next := claim{want: base.want, incarnation: base.incarnation, version: base.version + 1}
	change(&next.want)
	return request{what, next, func(ctx context.Context, s api.Service) (api.Written, error) {
		return do(s, ctx, name, api.WriteOptions{IfMatch: base.etag})
	}}
}

// request makes a request and notes the response in the journal.
func (wl *workload) request(ctx context.Context, n *lab.Node, name string, r request) {
	written, err := r.do(ctx, n.Service())
	answer := "done"
	switch {
	case err == nil:
		next := r.next
		if !next.gone {
			next = claimOf(&written.Job)
			next.want = r.next.want
		}
		wl.jn.acknowledged(name, next, written.Durable(), time.Now())
		if !written.Durable() {
			answer = "done on few disks"
		}
	case refused(err):
		answer = "refused"
	default:
		wl.jn.doubted(name, r.next)
		answer = "no answer"
	}
	wl.mu.Lock()
	defer wl.mu.Unlock()
	wl.answers[r.what+": "+answer]++
}

// refused reports whether an error means that nothing was changed. Other errors leave that open.
func refused(err error) bool {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return rest.Status(e.Code) < http.StatusInternalServerError || e.Code == api.NotReady
	}
	return errors.Is(err, rest.ErrUnreachable)
}

// submitAll submits every job.
func (wl *workload) submitAll(ctx context.Context) error {
	for _, name := range wl.names {
		wl.request(ctx, wl.anyNode(), name, wl.submit(name))
		if c := wl.jn.may(name); len(c) != 1 || c[0].gone {
			return fmt.Errorf("job %s cannot be submitted to a healthy cluster: %v", name, c)
		}
	}
	return nil
}

// removeAll removes all jobs except the steady ones.
func (wl *workload) removeAll(ctx context.Context) error {
	for _, name := range wl.names {
		if roleOf(name) == steady {
			continue
		}
		n := wl.anyNode()
		base, ok := wl.base(ctx, n, name)
		if ok && base.gone {
			continue
		}
		wl.request(ctx, n, name, wl.remove(name, base))
		_, err := n.Service().Job(ctx, name)
		if err == nil {
			err = errors.New("it is still there")
		}
		if api.CodeOf(err) != api.JobNotFound {
			return fmt.Errorf("job %s cannot be removed from a healthy cluster: %w; it may be %v", name, err, wl.jn.may(name))
		}
	}
	return nil
}

// responseCounts returns a line for each kind of request and of response, with how often it occurred.
func (wl *workload) responseCounts() []string {
	wl.mu.Lock()
	defer wl.mu.Unlock()
	var all []string
	for _, what := range slices.Sorted(maps.Keys(wl.answers)) {
		all = append(all, fmt.Sprintf("%s %d", what, wl.answers[what]))
	}
	return all
}
