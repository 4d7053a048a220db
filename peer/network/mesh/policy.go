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
	"github.com/exitae337/orchestergo/peer/core/isolation"
)

// keepDenials is how long the denials of a removed job are kept, so that the user of orch run --rm finds them.
const keepDenials = time.Hour

// A pair is the job of a client and that of a service.
type pair struct{ from, to string }

// An admission applies a policy to connections and UDP sessions, and counts the denials.
type admission struct {
	policy atomic.Pointer[isolation.Policy] // never nil; changed with mu held

	mu       sync.Mutex
	admitted map[*pair]context.CancelFunc // ends each connection or session
	denials  map[pair]api.Denial
	since    time.Time // of denials
}

func newAdmission() *admission {
	a := &admission{admitted: map[*pair]context.CancelFunc{}, denials: map[pair]api.Denial{}, since: time.Now()}
	a.policy.Store(&isolation.Policy{})
	return a
}

// SetPolicy puts p into force, and ends the connections that it forbids. The caller must not change p afterwards.
func (m *Mesh) SetPolicy(p isolation.Policy) {
	a := m.admission
	a.mu.Lock()
	defer a.mu.Unlock()
	if before := a.policy.Swap(&p); before.Isolated != p.Isolated {
		clear(a.denials)
		a.since = time.Now()
	}
	maps.DeleteFunc(a.denials, func(jobs pair, d api.Denial) bool {
		return p.Connects(jobs.from, jobs.to) || !p.Separates(jobs.from, jobs.to) && time.Since(d.Last) > keepDenials
	})
	if !p.Isolated {
		return
	}
	for jobs, cut := range a.admitted {
		if jobs.from == "" || p.Separates(jobs.from, jobs.to) {
			cut()
		}
	}
}

// Denials returns the tries between jobs that still share no network, in no order, and since when they are counted.
func (m *Mesh) Denials() ([]api.Denial, time.Time) {
	a := m.admission
	a.mu.Lock()
	defer a.mu.Unlock()

	// A pooled connection may date from a time when its jobs shared a network, so that it was never counted.
	policy := a.policy.Load()
	for jobs := range a.admitted {
		if _, counted := a.denials[*jobs]; !counted && !policy.Isolated && policy.Separates(jobs.from, jobs.to) {
			a.denials[*jobs] = api.Denial{From: jobs.from, To: jobs.to, Count: 1, Last: time.Now().UTC()}
		}
	}
	return slices.Collect(maps.Values(a.denials)), a.since
}

// InheritDenials continues the count of the previous agent, which has begun at since.
func (m *Mesh) InheritDenials(denials []api.Denial, since time.Time) {
	a := m.admission
	a.mu.Lock()
	defer a.mu.Unlock()

	a.since = cmp.Or(since, a.since)
	for _, d := range denials {
		a.denials[pair{d.From, d.To}] = d
	}
}

// count counts one try, if the policy separates the jobs.
func (a *admission) count(jobs pair) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.policy.Load().Separates(jobs.from, jobs.to) {
		a.denials[jobs] = api.Denial{From: jobs.from, To: jobs.to, Count: a.denials[jobs].Count + 1, Last: time.Now().UTC()}
	}
}

// admit reports whether the policy allows a connection. If so, it calls cut when a later policy forbids it, until ctx ends.
func (a *admission) admit(ctx context.Context, jobs pair, cut context.CancelFunc) bool {
	a.count(jobs)
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.policy.Load().Permits(jobs.from, jobs.to) {
		return false
	}
	a.admitted[&jobs] = cut
	context.AfterFunc(ctx, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.admitted, &jobs)
	})
	return true
}
