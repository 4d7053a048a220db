package loop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/tunnel"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/events"
	"github.com/exitae337/orchestergo/peer/internal/mesh"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	networkWait  = 30 * time.Second      // how long a start waits for the network of the tasks
	serviceWait  = 50 * time.Millisecond // between two looks at the services
	serviceShare = 20                    // the pause grows by this many times the look's duration
	refusalAlarm = time.Minute           // for how long a refused connection is an alarm
)

// openNames makes services known to the tasks of this node.
func (p *Loop) openNames() {
	cfg := mesh.Config{
		Node: p.ID, File: p.Config.Dir.File(identity.Services), PublishOn: p.Config.PublishOn, Dial: p.dialTask, DialFlow: p.dialFlow,
		Join: func(ctx context.Context, a, b mesh.Conn) (int64, int64) { return tunnel.Join(ctx, a, b) }, Log: p.Log,
	}
	if d := state.DriverWith[runtime.NetworkDriver](p.State); d != nil {
		cfg.OpenGateway, cfg.Resolvers = d.OpenNetwork, d.Resolvers
	}
	p.Names = mesh.Open(cfg)
}

// runNames keeps the names of services until ctx ends.
func (p *Loop) runNames(ctx context.Context) error {
	if p.links == nil {
		return nil // real sockets would stop the virtual time
	}
	var following sync.WaitGroup
	following.Go(func() { p.followServices(ctx) })
	p.Names.Run(ctx)
	following.Wait()
	return nil
}

// followServices tells the names what has changed, until ctx ends.
func (p *Loop) followServices(ctx context.Context) {
	for ctx.Err() == nil {
		seen, began := p.Revisions.Of(""), time.Now()
		p.Lock()
		w := p.Core.World(began)
		projects := map[string]bool{}
		for _, h := range p.Core.Listing().Containers {
			if j := p.Core.Job(h.Labels.Job); j != nil && h.State != runtime.Exited {
				projects[j.Spec.Project()] = true
			}
		}
		p.nameTasks()
		p.Unlock()
		p.Names.Set(status.Services(w), slices.Collect(maps.Keys(projects)))
		if pause(ctx, serviceWait+serviceShare*time.Since(began)+p.crowdPause()) {
			p.Revisions.Next(ctx, "", seen)
		}
	}
}

// nameTasks tells the names which containers ask. Lock held.
func (p *Loop) nameTasks() {
	var tasks []mesh.Task
	for _, h := range p.Core.Listing().Containers {
		if j := p.Core.Job(h.Labels.Job); j != nil && h.State == runtime.Running && h.Address.IsValid() {
			tasks = append(tasks, mesh.Task{
				ID: h.Labels.Task().String(), Job: j.Spec.Name, Only: j.Spec.Replicas == 1 && !j.Lifecycle().Global,
				Project: j.Spec.Project(), Networks: j.Spec.Networks(), Address: h.Address,
			})
		}
	}
	p.Names.SetTasks(tasks)
}

// join lets an attempt that is about to start reach services: a container by name, and a process by
// the variables of api.Job.Needs.
func (p *Loop) join(ctx context.Context, job api.Job, spec *runtime.Spec) error {
	project := job.Project()
	if _, ok := p.Drivers[job.Driver].(runtime.NetworkDriver); ok && !slices.Contains(spec.Access.HostNamespaces, "network") {
		ctx, cancel := context.WithTimeout(ctx, networkWait)
		defer cancel()
		at, err := p.Names.Prepare(ctx, project)
		if errors.Is(err, runtime.ErrNoNetwork) {
			return nil
		}
		spec.DNS, spec.Services = at, p.Names.Known(project, job.Networks())
		return err
	}
	for _, need := range job.Needs {
		at, err := p.Names.Local(project, need)
		if err != nil {
			return err
		}
		name := api.NeedVariable(need)
		for k, v := range map[string]string{name + "_HOST": at.Addr().String(), name + "_PORT": strconv.Itoa(int(at.Port()))} {
			if _, given := spec.Env[k]; !given {
				spec.Env[k] = v
			}
		}
	}
	return nil
}

// dialTask connects a client to a port of a task on any node.
func (p *Loop) dialTask(ctx context.Context, client mesh.Client, node api.NodeID, task string, port uint16) (mesh.Conn, error) {
	if node == p.ID {
		c, err := p.dialOwn(ctx, client.Address, "tcp", task, port)
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil, mesh.ErrClosed
		}
		if err != nil {
			return nil, err
		}
		return c.(mesh.Conn), nil
	}
	pid, err := p.PeerID(node)
	if err != nil || p.links == nil {
		return nil, errors.New("this node does not know its address")
	}
	c, err := p.links.Dial(ctx, client.User, pid, task, port)
	if errors.Is(err, tunnel.Refused) {
		return nil, mesh.ErrClosed
	}
	return c, err
}

// dialFlow returns a flow of datagrams to a port of a task on any node.
func (p *Loop) dialFlow(ctx context.Context, node api.NodeID, task string, port uint16) (mesh.Flow, error) {
	if node == p.ID {
		c, err := p.dialOwn(ctx, netip.AddrPort{}, "udp", task, port)
		if err != nil {
			return nil, err
		}
		return tunnel.NewFlow(c)
	}
	pid, err := p.PeerID(node)
	if err != nil || p.links == nil {
		return nil, errors.New("this node does not know its address")
	}
	return p.links.DialFlow(ctx, pid, task, port)
}

// Accept connects another node to a port of a task of this one, see [links.Config].
func (p *Loop) Accept(ctx context.Context, _ peer.ID, network, task string, port uint16) (net.Conn, error) {
	return p.dialOwn(ctx, netip.AddrPort{}, network, task, port)
}

// dialOwn connects a client to a port of a task of this node. The network is "tcp", where the result has the method
// CloseWrite, or "udp".
func (p *Loop) dialOwn(ctx context.Context, client netip.AddrPort, network, task string, port uint16) (net.Conn, error) {
	h, err := p.runningTask(task)
	if err != nil {
		return nil, err
	}
	switch at := netip.AddrPortFrom(h.Address, port); {
	case h.Address.IsValid() && network == "udp":
		return p.Names.DialPacket(ctx, at)
	case h.Address.IsValid():
		return p.Names.Dial(ctx, client, at)
	}
	for _, at := range h.Labels.Ports { // it is on the network of the node, or publishes its ports there
		if cmp.Or(at.Protocol, "tcp") != network || cmp.Or(at.Target, at.Published) != int(port) {
			continue
		}
		host := "127.0.0.1"
		if ip, err := netip.ParseAddr(at.HostIP); err == nil && !ip.IsUnspecified() {
			host = at.HostIP
		}
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(host, strconv.Itoa(at.Published)))
	}
	return nil, fmt.Errorf("%w: it cannot be reached on port %d", tunnel.NoTask, port)
}

// runningTask returns the container of an attempt ("db.0@2") of this node.
func (p *Loop) runningTask(task string) (action.Container, error) {
	id, err := api.ParseTaskID(task)
	if err != nil {
		return action.Container{}, err
	}
	p.Lock()
	defer p.Unlock()
	if h := p.Core.RunningContainer(id); h != nil {
		return *h, nil
	}
	return action.Container{}, fmt.Errorf("%w: %s does not run here", tunnel.NoTask, task)
}

// serviceAlarms returns an alarm for each service to which this node cannot carry connections.
func (p *Loop) serviceAlarms(now time.Time) map[string]events.Alarm {
	alarms := map[string]events.Alarm{}
	for job, s := range p.Names.Stats() {
		why, since := strings.Join(s.Faults, "; "), now
		if why == "" && s.Refusal != "" && now.Sub(s.RefusedAt) < refusalAlarm {
			why, since = s.Refusal, s.RefusedAt
		}
		if why == "" {
			continue
		}
		alarms["service/"+job] = events.Alarm{
			Kind: api.EventAlarmService, Node: p.ID, Name: p.Config.Name, Since: since,
			What: reason.Cut("connections to "+job+" are refused: "+why, 300), Over: "connections to " + job + " have not been refused for " + refusalAlarm.String(),
		}
	}
	return alarms
}
