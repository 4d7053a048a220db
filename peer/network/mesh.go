package network

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"golang.org/x/time/rate"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/tunnel"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/network/enforcer"
	"github.com/exitae337/orchestergo/peer/network/mesh"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	serviceWait  = 50 * time.Millisecond // between two updates of the services in the mesh
	serviceShare = 20                    // the pause grows by this many times the update's duration
	auditEvery   = 30 * time.Second      // the longest pause, so that the audit of the jobs continues in an idle cluster
)

// While changes keep coming, the services are updated once in servicesPerNode times the number of nodes, within the two bounds. After a
// quiet time, servicesBurst updates do not wait for that. Meanwhile the proxy retries if the tasks that it knows are gone.
const (
	servicesPerNode                    = 10 * time.Millisecond
	minServicesEvery, maxServicesEvery = 200 * time.Millisecond, time.Second
	servicesBurst                      = 10
)

// followServices tells the mesh which services have changed, and which projects have tasks here, after each change until ctx ends.
func (n *Network) followServices(ctx context.Context) {
	var local core.LocalProjects
	for updates := rate.NewLimiter(rate.Every(minServicesEvery), servicesBurst); updates.Wait(ctx) == nil; {
		seen, began := n.state.Revisions.Of(""), time.Now()
		var w *world.World
		var projects []string
		n.state.Read(func(c *core.Core) {
			w = c.World(began)
			projects = local.Update(c, began)
		})
		n.TasksChanged()
		updates.SetLimit(rate.Every(min(max(time.Duration(len(w.Nodes))*servicesPerNode, minServicesEvery), maxServicesEvery)))
		changed := n.services.Update(w)
		n.setRequestLog(w)
		n.mesh.SetDomainPorts(n.setDomains(w, changed))
		n.mesh.SetTraits(traitsOf(w.Index.With(index.Current)))
		n.mesh.Update(changed, projects, rosterOf(w))
		if timing.Sleep(ctx, serviceWait+serviceShare*time.Since(began)+n.state.CrowdPause()) {
			untilAudit, cancel := context.WithTimeout(ctx, timing.OnGrid(auditEvery))
			n.state.Revisions.Next(untilAudit, "", seen)
			cancel()
		}
	}
}

// rosterOf returns the last argument of mesh.Mesh.Update.
func rosterOf(w *world.World) mesh.Roster {
	down := map[api.NodeID]bool{}
	for id, node := range w.Nodes {
		if !node.TakesConnections() {
			down[id] = true
		}
	}

	jobs := w.Index.With(index.Current)
	replicas := func(name string) int {
		job := jobs.Get(name)
		if job == nil || job.Lifecycle().Global {
			return 0
		}
		return job.Replicas()
	}
	return mesh.Roster{Replicas: replicas, Down: down}
}

// traitsOf returns the argument of mesh.Mesh.SetTraits for a snapshot of the jobs.
func traitsOf(jobs index.Map[*record.Job]) func(string) mesh.Traits {
	return func(name string) mesh.Traits {
		job := jobs.Get(name)
		if job == nil {
			return mesh.Traits{}
		}
		return mesh.Traits{
			HasCanaries: job.HasCanaries(),
			IsGlobal:    job.Lifecycle().Global,
			OnNode:      job.Spec.Driver == "process" || slices.Contains(job.Spec.HostNamespaces, "network"),
		}
	}
}

// joinConns is mesh.Config.Join.
func joinConns(ctx context.Context, a, b mesh.Conn, fromA, fromB func(error)) (toB, toA int64) {
	return tunnel.JoinWatched(ctx, a, b, fromA, fromB)
}

// joinContainer is Join for a container in the network of the tasks. In an isolated cluster it fails unless the filter is in force.
func (n *Network) joinContainer(ctx context.Context, job api.Job, spec *runtime.Spec) error {
	ctx, cancel := context.WithTimeout(ctx, enforcer.NetworkWait)
	defer cancel()
	at, err := n.mesh.Prepare(ctx, job.Project())
	n.AwaitPrediction(ctx)
	if errors.Is(err, runtime.ErrNoNetwork) && !n.state.View().Index.Isolation.Isolated {
		return nil
	}
	if err != nil {
		return err
	}
	spec.DNS = at
	spec.Services = func() []string { return n.mesh.Known(job.Project(), job.Networks()) }
	_, err = n.Enforce(ctx)
	return err
}

// Join lets an attempt that is about to start reach services: a container gets the mesh's DNS server in spec, and a process, or a
// container on the node's network, gets environment variables for each of api.Job.Needs.
func (n *Network) Join(ctx context.Context, job api.Job, spec *runtime.Spec) error {
	project := job.Project()
	if _, ok := n.state.Drivers[job.Driver].(runtime.NetworkDriver); ok && !slices.Contains(spec.Access.HostNamespaces, "network") {
		return n.joinContainer(ctx, job, spec)
	}
	if n.cfg.Predecessor != nil {
		<-n.tookOver
	}
	for _, need := range job.Needs {
		at, err := n.mesh.Local(project, need)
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
