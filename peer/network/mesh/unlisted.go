package mesh

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/network/balancer"
	"github.com/exitae337/orchestergo/runtime"
)

// A task's list of ports is up to a few seconds old, and has at most a hundred. Whether an unlisted port is open is found out by
// dialing it for the client. A separate probe would use up the only connection that an FTP server accepts on a passive port.

// A failed dial keeps counting against maxUnlistedDials for failedDialTime. That limits the rate at which a port scan reaches tasks.
const (
	maxUnlistedDials = 512
	failedDialTime   = time.Second
)

// dialUnlisted connects to a task of s that listens on the port although it does not list it. It returns nil if it finds none.
func (m *Mesh) dialUnlisted(ctx context.Context, client Client, s *api.NamedService, port int) *link {
	if port == 0 || (*m.traits.Load())(s.Job).OnNode { // on a node's network, the port may belong to another program
		return nil
	}

	// The backends are not stored, so refusals neither count against a task nor take memory.
	var tasks []*backend
	for _, t := range s.Tasks {
		if (t.Ready || t.AwaitsPort) && !slices.Contains(t.Ports, port) {
			tasks = append(tasks, newBackend(t, m.cfg.Node))
		}
	}
	policy := m.policyFor(s.Job, client.Address.Addr())
	if policy == balancer.NearFirst { // without a record of the load, a local task would get all clients
		policy = balancer.EqualShares
	}

	ctx, cancel := context.WithTimeout(ctx, taskDialTimeout)
	defer cancel()
	task, _ := balancer.Dial(ctx, balancer.Choose(tasks, policy), func(ctx context.Context, b *backend) (Conn, error) {
		ctx, end := m.unlisted.Begin(ctx, client.User)
		if ctx.Err() != nil {
			end()
			return nil, ctx.Err()
		}

		conn, err := m.dial(ctx, client, b.task, port)
		if err != nil {
			time.AfterFunc(failedDialTime, end)
			return nil, err
		}
		end()
		return conn, nil
	})
	return task
}

// holdUnlisted has a new gateway pass the clients of ports without a listener to proxyHeld. The caller holds mu.
func (m *Mesh) holdUnlisted() {
	g := m.gateway.Load()
	if !g.runs() || g.stopHolding != nil {
		return
	}

	ctx, stop := context.WithCancel(g.ctx)
	g.stopHolding = stop
	holder, err := g.Hold(func(client runtime.HeldClient) { m.proxyHeld(g.ctx, client) })
	if err != nil {
		m.cfg.Log.WithError(err).Warn("containers on this node will reach a newly opened port of a service only after a few seconds")
		return
	}
	m.serving.Go(func() {
		<-ctx.Done()
		_ = holder.Close() // nothing is left to write
	})
}

// proxyHeld is like proxy, but accepts the client only after a task has accepted. A refusal is not counted as a fault of the service,
// because start scripts try a closed port until it opens.
func (m *Mesh) proxyHeld(ctx context.Context, client runtime.HeldClient) {
	plan := m.plan.Load()
	at := endpoint{serviceTCP, client.To}
	t, exists := plan.targetOf(at)
	if !exists {
		return
	}

	user := m.userOf(client.From.Addr(), at, t)
	ctx, end := m.connections.Begin(ctx, user)
	defer end()
	ctx, cut := context.WithCancel(ctx)
	defer cut()
	whileHeld, cancel := context.WithTimeout(ctx, runtime.HoldTime)
	defer cancel()
	if ctx.Err() != nil || !m.admit(ctx, client.From.Addr(), t.job, cut) {
		return
	}

	task, _, _ := m.tryTasks(whileHeld, plan, Client{user, client.From}, t)
	if task == nil {
		return
	}
	conn, err := client.Accept(ctx)
	if err != nil { // the client has left
		task.Use.End()
		_ = task.Conn.Close() // nothing was sent
		return
	}
	m.relay(ctx, conn.(Conn), task, t, t.job)
}

// targetOf returns where an endpoint leads. At the address of a service or a task, every TCP port has a target.
func (p *plan) targetOf(e endpoint) (target, bool) {
	t, isListed := p.endpoints[e]
	if isListed || e.kind != serviceTCP || e.at.Port() == 0 {
		return t, isListed
	}

	port := int(e.at.Port())
	for job, address := range p.addresses {
		if address == e.at.Addr() {
			return target{job: job, port: port}, true
		}
	}
	for slot, address := range p.tasks {
		if address == e.at.Addr() {
			job, _, _ := strings.Cut(slot, ".")
			return target{job: job, slot: slot, port: port}, true
		}
	}
	return target{}, false
}
