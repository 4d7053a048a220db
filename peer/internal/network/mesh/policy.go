package mesh

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A Policy says which jobs may reach which. An agent reads that of its successor, so the fields keep their spelling.
type Policy struct {
	Isolated bool                      `json:"isolated"` // otherwise all is allowed, and denials are only counted
	Jobs     map[string]api.Attachment `json:"jobs"`
}

// Permits reports whether the containers of one job may connect to another.
func (p *Policy) Permits(from, to string) bool { return !p.Isolated || p.connects(pair{from, to}) }

// keepDenials is how long the denials of a removed job are kept, so that the user of orch run --rm finds them.
const keepDenials = time.Hour

// A pair is the job of a client and that of a service.
type pair struct{ from, to string }

// connects reports whether the jobs share a network.
func (p *Policy) connects(jobs pair) bool { return p.Jobs[jobs.from].Reaches(p.Jobs[jobs.to]) }

// separates reports whether both jobs exist, and share no network. So the connections of a removed job last until its tasks stop.
func (p *Policy) separates(jobs pair) bool {
	from, hasFrom := p.Jobs[jobs.from]
	to, hasTo := p.Jobs[jobs.to]
	return hasFrom && hasTo && !from.Reaches(to)
}

// An enforcer applies a Policy to connections and UDP sessions, and counts the denials.
type enforcer struct {
	policy atomic.Pointer[Policy] // never nil; changed with mu held

	mu       sync.Mutex
	admitted map[*pair]context.CancelFunc // ends each connection or session
	denials  map[pair]api.Denial
	since    time.Time // of denials
}

func newEnforcer() *enforcer {
	e := &enforcer{admitted: map[*pair]context.CancelFunc{}, denials: map[pair]api.Denial{}, since: time.Now()}
	e.policy.Store(&Policy{})
	return e
}

// SetPolicy puts p into force, and ends the connections that it forbids. The caller must not change p afterwards.
func (m *Mesh) SetPolicy(p Policy) {
	e := m.enforcer
	e.mu.Lock()
	defer e.mu.Unlock()
	if before := e.policy.Swap(&p); before.Isolated != p.Isolated {
		clear(e.denials)
		e.since = time.Now()
	}
	maps.DeleteFunc(e.denials, func(jobs pair, d api.Denial) bool {
		return p.connects(jobs) || !p.separates(jobs) && time.Since(d.Last) > keepDenials
	})
	if !p.Isolated {
		return
	}
	for jobs, cut := range e.admitted {
		if jobs.from == "" || p.separates(*jobs) {
			cut()
		}
	}
}

// Denials returns the tries between jobs that still share no network, in no order, and since when they are counted.
func (m *Mesh) Denials() ([]api.Denial, time.Time) {
	e := m.enforcer
	e.mu.Lock()
	defer e.mu.Unlock()

	// A pooled connection may date from a time when its jobs shared a network, so that it was never counted.
	policy := e.policy.Load()
	for jobs := range e.admitted {
		if _, counted := e.denials[*jobs]; !counted && !policy.Isolated && policy.separates(*jobs) {
			e.denials[*jobs] = api.Denial{From: jobs.from, To: jobs.to, Count: 1, Last: time.Now().UTC()}
		}
	}
	return slices.Collect(maps.Values(e.denials)), e.since
}

// InheritDenials continues the count of the previous agent, which has begun at since. Agents of earlier releases hand over nothing.
func (m *Mesh) InheritDenials(denials []api.Denial, since time.Time) {
	e := m.enforcer
	e.mu.Lock()
	defer e.mu.Unlock()

	e.since = cmp.Or(since, e.since)
	for _, d := range denials {
		e.denials[pair{d.From, d.To}] = d
	}
}

// count counts one try, if the policy separates the jobs.
func (e *enforcer) count(jobs pair) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.policy.Load().separates(jobs) {
		e.denials[jobs] = api.Denial{From: jobs.from, To: jobs.to, Count: e.denials[jobs].Count + 1, Last: time.Now().UTC()}
	}
}

// admit reports whether the policy allows a connection. If so, it calls cut when a later policy forbids it, until ctx ends.
func (e *enforcer) admit(ctx context.Context, jobs pair, cut context.CancelFunc) bool {
	e.count(jobs)
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.policy.Load().Permits(jobs.from, jobs.to) {
		return false
	}
	e.admitted[&jobs] = cut
	context.AfterFunc(ctx, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.admitted, &jobs)
	})
	return true
}
