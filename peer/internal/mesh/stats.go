package mesh

import (
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Stats is what this node did for one service since Open.
type Stats struct {
	Connections    int64  // that reached a task
	Open           int64  // of these, now
	Sent, Received int64  // bytes to and from tasks, on connections that have ended
	Refused        int64  // connections that reached no task
	Refusal        string // why, for the last one
	RefusedAt      time.Time
	Answers        bool     // since then, a connection to the same port has reached a task
	Faults         []string // ports that cannot be opened on this node, and why
	InnerFaults    []string // those of them that are no ingress ports

	refused target // of the last refusal
}

// closed has the faults of places that are not open, by what Stats calls them. It never changes.
type closed map[string]struct{ all, inner []string }

// noteClosed tells Stats which places of p are not open. The caller holds mu.
func (n *Names) noteClosed(p *plan) {
	all := closed{}
	for at, fault := range n.faults {
		name := p.nameOf(p.places[at])
		faults := all[name]
		if faults.all = append(faults.all, fault); at.kind != ingress {
			faults.inner = append(faults.inner, fault)
		}
		all[name] = faults
	}
	n.closed.Store(&all)
}

// Stats returns the figures of all services that had connections or have faults, by job. A name that
// a program on this node needs and no service has is there as "db.shop". A DNS server with a fault is
// there as "DNS of the project shop". Stats never waits for the disk or the gateway, so it may be called
// with a lock held.
func (n *Names) Stats() map[string]Stats {
	out := n.traffic.all()
	for name, faults := range *n.closed.Load() {
		s := out[name]
		s.Faults, s.InnerFaults = slices.Sorted(slices.Values(faults.all)), slices.Sorted(slices.Values(faults.inner))
		out[name] = s
	}
	return out
}

// MostConnections returns how many connections a node carries at once with the files that its agent may open.
func MostConnections() int { return connectionsWith(files()) }

// connectionsWith returns how many connections a node carries with so many files. Each takes six of them, two sockets
// and the pipes through which the kernel copies. As many come from other nodes, which take one each, and the agent
// needs some for itself. More than 16384 could not lead to other nodes.
func connectionsWith(files uint64) int { return int(min(16384, files/8)) }

// mostFlows returns how many senders of datagrams may have a flow then. Each takes one file.
func mostFlows(files uint64) int { return int(min(4096, files/16)) }

// mostQueries returns how many DNS queries may wait for others then. Each takes up to three files.
func mostQueries(files uint64) int { return int(min(1024, files/32)) }

// files returns how many files the agent may open.
func files() uint64 {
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
func (t *traffic) forget(jobs map[string]*api.NamedService, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, s := range t.services {
		if jobs[name] == nil && s.Open == 0 && now.Sub(s.RefusedAt) > time.Hour {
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
