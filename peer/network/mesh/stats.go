package mesh

import (
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
)

// Stats counts the traffic that this node has proxied to one service since Open.
type Stats struct {
	Connections       int64  // connections that reached a task
	Open              int64  // those of them that are still open
	Sent, Received    int64  // bytes to and from tasks, on connections that have ended
	Refused           int64  // connections that reached no task
	Refusal           string // why the last of them reached none
	RefusedAt         time.Time
	Recovered         bool     // since RefusedAt, a connection to the same port has reached a task
	ListenErrors      []string // ports that cannot be opened on this node, and why
	InnerListenErrors []string // those of ListenErrors that are not about ingress ports

	refused target // of the last refusal
}

// listenErrorsByName has the errors of the endpoints that are not open, under the keys of [Mesh.Stats]. It is
// immutable.
type listenErrorsByName map[string]struct {
	all, inner []string
	ingress    map[int]string
}

// publishListenErrors stores for Stats which endpoints of p are not open, and why. The caller holds mu.
func (m *Mesh) publishListenErrors(p *plan) {
	all := listenErrorsByName{}
	for at, fault := range m.listenErrors {
		name := p.nameOf(p.endpoints[at])
		faults := all[name]
		faults.all = append(faults.all, fault)
		if at.kind != ingressPort {
			faults.inner = append(faults.inner, fault)
		} else {
			if faults.ingress == nil {
				faults.ingress = map[int]string{}
			}
			faults.ingress[int(at.at.Port())] = fault
		}
		all[name] = faults
	}
	m.unopened.Store(&all)
}

// Stats returns the figures of all services that had connections or have ports that cannot be opened, by job. A
// name that a program on this node needs and no service has is there as "db.shop". A DNS server that cannot be
// opened is there as "DNS of the project shop". Stats never waits for the disk or the gateway, so it may be called
// with a lock held.
func (m *Mesh) Stats() map[string]Stats {
	out := m.traffic.all()
	for name, faults := range *m.unopened.Load() {
		s := out[name]
		s.ListenErrors = slices.Sorted(slices.Values(faults.all))
		s.InnerListenErrors = slices.Sorted(slices.Values(faults.inner))
		out[name] = s
	}
	return out
}

// Unopened returns the ingress ports that this node has failed to open, each with the reason, by job. Like Stats it never waits. The
// caller must not change the maps of ports.
func (m *Mesh) Unopened() map[string]map[int]string {
	out := map[string]map[int]string{}
	for job, faults := range *m.unopened.Load() {
		if faults.ingress != nil {
			out[job] = faults.ingress
		}
	}
	return out
}

// MaxConnections returns how many connections this node proxies at once, which depends on the agent's limit of
// open files.
func MaxConnections() int { return connectionsWith(fileLimit()) }

// connectionsWith returns how many connections a node proxies with that limit of open files. Each takes six: two
// sockets, and the pipes through which the kernel copies. As many connections come from other nodes and take one
// each, and the agent needs some for itself. More than 16384 could not lead to other nodes.
func connectionsWith(files uint64) int { return int(min(16384, files/8)) }

// maxSessions returns how many UDP sessions a node allows with that limit of open files. Each takes one.
func maxSessions(files uint64) int { return int(min(4096, files/16)) }

// maxQueries returns how many forwarded DNS queries a node allows at once with that limit of open files. Each
// takes up to three.
func maxQueries(files uint64) int { return int(min(1024, files/32)) }

// fileLimit returns how many files the agent may open.
func fileLimit() uint64 {
	most := syscall.Rlimit{Cur: 1024} // what most systems have at least
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &most)
	return most.Cur
}

// traffic counts connections.
type traffic struct {
	mu       sync.Mutex
	services map[string]*Stats
}

// add changes the figures of a service.
func (t *traffic) add(service string, change func(*Stats)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.services[service]
	if s == nil {
		s = &Stats{}
		t.services[service] = s
	}
	change(s)
}

// forget drops the figures of services that are gone, have no connections and refused none within the
// last hour.
func (t *traffic) forget(jobs index.Map[*api.NamedService], now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, s := range t.services {
		if jobs.Get(name) == nil && s.Open == 0 && now.Sub(s.RefusedAt) > time.Hour {
			delete(t.services, name)
		}
	}
}

func (t *traffic) all() map[string]Stats {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make(map[string]Stats, len(t.services))
	for name, s := range t.services {
		out[name] = *s
	}
	return out
}
