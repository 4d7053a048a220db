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
	"golang.org/x/time/rate"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/tunnel"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/events"
	"github.com/exitae337/orchestergo/peer/internal/mesh"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	networkWait  = 30 * time.Second      // how long a start waits for the network of the tasks
	serviceWait  = 50 * time.Millisecond // between two updates of the services in the mesh
	serviceShare = 20                    // the pause grows by this many times the update's duration
	refusalAlarm = time.Minute           // for how long a refused connection is an alarm
)

// While changes keep coming, the services are updated once in servicesPerNode times the number of nodes, within the two bounds. After a
// quiet time, servicesBurst updates do not wait for that. Meanwhile the proxy retries if the tasks that it knows are gone.
const (
	servicesPerNode                    = 10 * time.Millisecond
	minServicesEvery, maxServicesEvery = 200 * time.Millisecond, time.Second
	servicesBurst                      = 10
)

// openMesh opens the DNS server and the proxy through which the tasks of this node reach services.
func (l *Loop) openMesh() {
	cfg := mesh.Config{
		Node: l.state.ID, File: l.cfg.Dir.File(identity.Services), PublishOn: l.cfg.PublishOn, Dial: l.dialTask, DialSession: l.dialSession,
		Join: func(ctx context.Context, a, b mesh.Conn) (int64, int64) { return tunnel.Join(ctx, a, b) }, Log: l.log,
		Domains: func(c net.Conn, port int) { l.Proxy.Serve(c, port == api.HTTPSPort) },
	}
	if d := state.DriverWith[runtime.NetworkDriver](l.state); d != nil {
		cfg.OpenGateway, cfg.Resolvers = d.OpenNetwork, d.Resolvers
	}
	l.Mesh = mesh.Open(cfg)
}

// runMesh runs the mesh and keeps it up to date, until ctx ends.
func (l *Loop) runMesh(ctx context.Context) error {
	if l.tunnels == nil {
		return nil // real sockets would stop the virtual time
	}
	var following sync.WaitGroup
	following.Go(func() { l.followServices(ctx) })
	running, stop := context.WithCancel(context.WithoutCancel(ctx)) // the last requests need the mesh
	following.Go(func() {
		defer stop()
		<-ctx.Done()
		l.drainProxy(ctx)
	})
	l.Mesh.Run(running)
	following.Wait()
	return nil
}

// followServices tells the mesh which services there are, and which projects have tasks here, after each change until ctx ends.
func (l *Loop) followServices(ctx context.Context) {
	for updates := rate.NewLimiter(rate.Every(minServicesEvery), servicesBurst); updates.Wait(ctx) == nil; {
		seen, began := l.state.Revisions.Of(""), time.Now()
		var w *world.World
		projects := map[string]bool{}
		l.state.Read(func(c *core.Core) {
			w = c.World(began)
			for _, h := range c.Listing().Containers {
				if j := c.Job(h.Labels.Job); j != nil && h.State != runtime.Exited {
					projects[j.Spec.Project()] = true
				}
			}
			l.setMeshTasks(c)
		})
		updates.SetLimit(rate.Every(min(max(time.Duration(len(w.Nodes))*servicesPerNode, minServicesEvery), maxServicesEvery)))
		services := status.Services(w)
		l.Mesh.SetDomainPorts(l.setDomains(w, services))
		l.Mesh.Set(services, slices.Collect(maps.Keys(projects)))
		if state.Pause(ctx, serviceWait+serviceShare*time.Since(began)+l.crowdPause()) {
			l.state.Revisions.Next(ctx, "", seen)
		}
	}
}

// setMeshTasks tells the mesh the addresses of this node's running containers, by which it knows which task a client is.
func (l *Loop) setMeshTasks(c *core.Core) {
	var tasks []mesh.Task
	for _, h := range c.Listing().Containers {
		if j := c.Job(h.Labels.Job); j != nil && h.State == runtime.Running && h.Address.IsValid() {
			tasks = append(tasks, mesh.Task{
				ID: h.Labels.Task().String(), Job: j.Spec.Name, Only: j.Spec.Replicas == 1 && !j.Lifecycle().Global,
				Project: j.Spec.Project(), Networks: j.Spec.Networks(), Address: h.Address,
			})
		}
	}
	l.Mesh.SetTasks(tasks)
}

// join lets an attempt that is about to start reach services: a container gets the mesh's DNS server in spec, and a process, or a
// container on the node's network, gets environment variables for each of api.Job.Needs.
func (l *Loop) join(ctx context.Context, job api.Job, spec *runtime.Spec) error {
	project := job.Project()
	if _, ok := l.state.Drivers[job.Driver].(runtime.NetworkDriver); ok && !slices.Contains(spec.Access.HostNamespaces, "network") {
		ctx, cancel := context.WithTimeout(ctx, networkWait)
		defer cancel()
		at, err := l.Mesh.Prepare(ctx, project)
		if errors.Is(err, runtime.ErrNoNetwork) {
			return nil
		}
		spec.DNS, spec.Services = at, l.Mesh.Known(project, job.Networks())
		return err
	}
	for _, need := range job.Needs {
		at, err := l.Mesh.Local(project, need)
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
func (l *Loop) dialTask(ctx context.Context, client mesh.Client, node api.NodeID, task string, port uint16) (mesh.Conn, error) {
	if node == l.state.ID {
		c, err := l.dialOwn(ctx, client.Address, "tcp", task, port)
		if errors.Is(err, syscall.ECONNREFUSED) {
			return nil, mesh.ErrClosed
		}
		if err != nil {
			return nil, err
		}
		return c.(mesh.Conn), nil
	}
	pid, err := l.state.RPC.PeerID(node)
	if err != nil || l.tunnels == nil {
		return nil, errors.New("this node does not know its address")
	}
	c, err := l.tunnels.Dial(ctx, client.User, pid, task, port)
	if errors.Is(err, tunnel.Refused) {
		return nil, mesh.ErrClosed
	}
	return c, err
}

// dialSession opens a UDP session with a port of a task on any node.
func (l *Loop) dialSession(ctx context.Context, node api.NodeID, task string, port uint16) (mesh.Session, error) {
	if node == l.state.ID {
		c, err := l.dialOwn(ctx, netip.AddrPort{}, "udp", task, port)
		if err != nil {
			return nil, err
		}
		return tunnel.NewSession(c)
	}
	pid, err := l.state.RPC.PeerID(node)
	if err != nil || l.tunnels == nil {
		return nil, errors.New("this node does not know its address")
	}
	return l.tunnels.DialSession(ctx, pid, task, port)
}

// Accept connects a stream that another node has opened through the tunnel to a port of a task of this node.
func (l *Loop) Accept(ctx context.Context, _ peer.ID, network, task string, port uint16) (net.Conn, error) {
	return l.dialOwn(ctx, netip.AddrPort{}, network, task, port)
}

// dialOwn connects a client to a port of a task of this node. The network is "tcp", where the result has the method
// CloseWrite, or "udp".
func (l *Loop) dialOwn(ctx context.Context, client netip.AddrPort, network, task string, port uint16) (net.Conn, error) {
	h, err := l.runningTask(task)
	if err != nil {
		return nil, err
	}
	switch at := netip.AddrPortFrom(h.Address, port); {
	case h.Address.IsValid() && network == "udp":
		return l.Mesh.DialPacket(ctx, at)
	case h.Address.IsValid():
		return l.Mesh.Dial(ctx, client, at)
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
func (l *Loop) runningTask(task string) (found action.Container, err error) {
	id, err := api.ParseTaskID(task)
	if err != nil {
		return found, err
	}
	l.state.Read(func(c *core.Core) {
		if h := c.RunningContainer(id); h != nil {
			found = *h
		} else {
			err = fmt.Errorf("%w: %s does not run here", tunnel.NoTask, task)
		}
	})
	return found, err
}

// serviceAlarms returns an alarm for each service to which this node cannot proxy connections.
func (l *Loop) serviceAlarms(now time.Time) map[string]events.Alarm {
	alarms := map[string]events.Alarm{}
	for job, s := range l.Mesh.Stats() {
		why, since := strings.Join(s.ListenErrors, "; "), now
		if why == "" && s.Refusal != "" && now.Sub(s.RefusedAt) < refusalAlarm {
			why, since = s.Refusal, s.RefusedAt
		}
		if why == "" {
			continue
		}
		alarms["service/"+job] = events.Alarm{
			Kind: api.EventAlarmService, Node: l.state.ID, Name: l.cfg.Name, Since: since,
			What: reason.Cut("connections to "+job+" are refused: "+why, 300),
			Over: "connections to " + job + " have not been refused for " + refusalAlarm.String(),
		}
	}
	return alarms
}
