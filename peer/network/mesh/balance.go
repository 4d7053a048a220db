package mesh

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/network/balancer"
	"github.com/exitae337/orchestergo/runtime"
)

// roundTripLasts is how long a backend's round-trip time is reused. Reading it takes a system call.
const roundTripLasts = time.Second

// A backend is one port of an attempt at a task, with what this node has seen of it.
type backend struct {
	balancer.Backend
	task api.ServiceTask // as it was at first, so only its names count

	measuredAt time.Time // when its round-trip time was read; guarded by the lock of backends
}

func newBackend(t api.ServiceTask, self api.NodeID) *backend {
	return &backend{Local: t.Node == self, task: t}
}

type backendKey struct {
	servicePort
	node    api.NodeID
	attempt string
}

// backends holds the ports of tasks for which this node has had clients. They outlast plans.
type backends struct {
	roundTrip func(api.NodeID) time.Duration // Config.RoundTrip

	mu  sync.Mutex
	all map[backendKey]*backend
}

// ready returns the backends of those tasks that take clients at a port. Self is this node.
func (b *backends) ready(tasks []api.ServiceTask, at servicePort, self api.NodeID) (out []*backend) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range tasks {
		ports := t.Ports
		if at.udp {
			ports = t.UDPPorts
		}
		if !t.Ready || !slices.Contains(ports, at.port) {
			continue
		}
		key := backendKey{at, t.Node, t.Task}
		if b.all[key] == nil {
			b.all[key] = newBackend(t, self)
		}

		one := b.all[key]
		if b.roundTrip != nil && !one.Local && time.Since(one.measuredAt) >= roundTripLasts {
			one.SetRoundTrip(b.roundTrip(t.Node))
			one.measuredAt = time.Now()
		}
		out = append(out, one)
	}
	return out
}

// forget drops the backends of attempts that are gone.
func (b *backends) forget(jobs index.Map[*api.NamedService]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.all, func(key backendKey, _ *backend) bool {
		s := jobs.Get(key.job)
		return s == nil || !slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Task == key.attempt })
	})
}

// Traits are the properties of a job that affect the choice among its tasks.
type Traits struct {
	HasCanaries bool
	IsGlobal    bool
	OnNode      bool // its tasks use the network of their node
}

// SetTraits sets the function that returns a job's traits. It must be safe for concurrent use.
func (m *Mesh) SetTraits(of func(job string) Traits) { m.traits.Store(&of) }

// policyFor returns how to choose among the tasks of a job. The address is the one that the task should see, or not valid.
func (m *Mesh) policyFor(job string, client netip.Addr) balancer.Policy {
	traits := (*m.traits.Load())(job)
	switch {
	case traits.HasCanaries: // a canary gets its share of the clients, wherever it runs
		return balancer.EqualShares
	case traits.IsGlobal: // each task is meant for the clients of its node
		return balancer.LocalFirst
	case !traits.OnNode && m.preservesAddress(client): // only a local task sees the address
		return balancer.LocalFirst
	}
	return balancer.NearFirst
}

// preservesAddress reports whether the containers of this node would see the client's address.
func (m *Mesh) preservesAddress(client netip.Addr) bool {
	g := m.gateway.Load()
	if g == nil {
		return false
	}
	translator, ok := g.Gateway.(runtime.TranslatingGateway)
	return ok && translator.PreservesAddress(client)
}
