package mesh

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// maxStrangers is how many connections and queries may wait until their task is known.
const maxStrangers = 4096

// liveTask returns the task at an address, unless its process has ended: the engine gives that address to the next container.
func (m *Mesh) liveTask(at netip.Addr) (Task, bool) {
	t, known := (*m.tasks.Load())[at.Unmap()]
	if !known || errors.Is(syscall.Kill(t.PID, 0), syscall.ESRCH) {
		return Task{}, false
	}
	return t, true
}

// awaitTask is liveTask, and waits for a task that has just started.
func (m *Mesh) awaitTask(ctx context.Context, at netip.Addr) (Task, bool) {
	t, known := m.liveTask(at)
	if known {
		return t, true
	}
	ctx, end := m.strangers.Begin(ctx, at.String())
	defer end()
	for until := time.Now().Add(identifyTimeout); !known && time.Now().Before(until) && timing.Sleep(ctx, identifyInterval); {
		t, known = m.liveTask(at)
	}
	return t, known
}

// admit reports whether the container at an address may have a connection or session with a job. That lasts as long as ctx, and is ended
// by cut when it becomes forbidden.
func (m *Mesh) admit(ctx context.Context, from netip.Addr, job string, cut context.CancelFunc) bool {
	if t, known := m.liveTask(from); known {
		return m.admission.admit(ctx, pair{t.Job, job}, cut)
	}
	if m.admission.policy.Load().Isolated {
		t, _ := m.awaitTask(ctx, from)
		return m.admission.admit(ctx, pair{t.Job, job}, cut)
	}
	// An open cluster makes nobody wait. Yet the first connection of a task has to be counted, since it may be the only one.
	m.serving.Go(func() {
		t, _ := m.awaitTask(m.ctx, from)
		if !m.admission.admit(ctx, pair{t.Job, job}, cut) {
			cut()
		}
	})
	return true
}

// asker returns the task that has sent a query for name to the DNS server of a project. An isolated cluster answers only known tasks.
func (m *Mesh) asker(ctx context.Context, project string, from netip.Addr, name string) (t Task, ok bool) {
	if !m.admission.policy.Load().Isolated {
		return m.identify(ctx, project, from, name), true
	}
	t, ok = m.awaitTask(ctx, from)
	t.Project = project // the record of a removed job has neither project nor networks
	t.Networks = m.admission.policy.Load().Jobs.Get(t.Job).Networks
	return t, ok
}

// resolve is [directory.lookUp] among the services that the asker may reach. It reports denied if only others have the name.
func (m *Mesh) resolve(d directory, asker Task, ask dns.Question) (s *api.NamedService, each, denied bool) {
	name := strings.TrimSuffix(ask.Name, ".")
	policy := m.admission.policy.Load()
	s, each = d.lookUp(asker, name)
	if s == nil || policy.Connects(asker.Job, s.Job) {
		return s, each, false
	}
	d.hides = func(job string) bool { return !policy.Connects(asker.Job, job) }
	other, eachOther := d.lookUp(asker, name)
	if other == nil && ask.Qtype == dns.TypeA { // clients ask for AAAA at the same time
		m.admission.count(pair{asker.Job, s.Job})
	}
	if !policy.Isolated {
		return s, each, false
	}
	return other, eachOther, other == nil
}

// forwardFor returns the answer of the DNS servers outside the cluster, or NXDOMAIN if the asker has no egress.
func (m *Mesh) forwardFor(ctx context.Context, asker Task, g *gateway, q *dns.Msg, network string) *dns.Msg {
	if p := m.admission.policy.Load(); p.Isolated && p.Jobs.Get(asker.Job).Internal {
		return reply(q, dns.RcodeNameError)
	}
	return m.forward(ctx, g, q, network)
}
