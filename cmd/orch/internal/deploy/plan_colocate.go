package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
)

// placement returns a [placement.Planner] that modifies this plan, based on the cluster state read so far.
func (p *plan) placement() *placement.Planner {
	local := p.hasNodeDir() || isLocal(p.site.host)
	return &placement.Planner{Plan: &p.Plan, All: p.allServices, Jobs: p.stored, Self: p.site.host, Local: local, DryRun: p.opts.DryRun}
}

// accept prints the placement planner's notes, and records the permissions that its decisions require on the project's host.
func (pc *placer) accept(p *placement.Planner) {
	pc.report.All(p.Notes)
	pc.needs = append(pc.needs, p.Needs...)
}

// placeMonitoring places services that mount the Docker socket, /proc, /sys or / on the host of the project, together
// with the services that share a volume or a network namespace with them.
func (pc *placer) placeMonitoring(ctx context.Context, c console.Client) (err error) {
	groups := pc.plan.placement().MonitoringGroups()
	if len(groups) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	if pc.site.host.ID == "" {
		pc.site.host, err = c.Node(ctx, "self")
	}
	if err != nil {
		return fmt.Errorf("cannot identify the connected node: %w", err)
	}

	var cluster placement.Cluster
	cluster.Nodes, err = c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot list nodes: %w", err)
	}

	cluster.Volumes, err = readVolumes(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot list volumes: %w", err)
	}

	p := pc.plan.placement()
	p.PlaceMonitoring(groups, cluster)
	pc.accept(p)
	return nil
}

// colocate makes sure that services that share a volume start on the same machine. Volumes that must be created in advance to achieve this
// are recorded in plan.newVolumes.
func (pc *placer) colocate(ctx context.Context, c console.Client) (err error) {
	p := pc.plan.placement()
	groups := p.GroupsWithVolumes()
	if len(groups) == 0 {
		return nil
	}

	readCtx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	var cluster placement.Cluster
	cluster.Nodes, err = c.Nodes(readCtx)
	if err != nil {
		return fmt.Errorf("cannot determine where services that share a volume can run: %w", err)
	}

	cluster.Volumes, err = readVolumes(readCtx, c)
	if err != nil {
		return fmt.Errorf("cannot list volumes: %w", err)
	}

	pc.plan.newVolumes, err = p.Colocate(groups, cluster, func(job api.Job) api.NodeID { return pc.dryAuction(ctx, c, job) })
	pc.accept(p)
	return err
}

// dryAuction returns the node on which the cluster would place a task of job, or "" if there is none. It stores nothing.
func (pc *placer) dryAuction(ctx context.Context, c console.Client, job api.Job) api.NodeID {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	planned, err := c.Plan(ctx, job, false, pc.plan.writeOptions(job))
	if err != nil {
		return "" // the error comes again, and is reported, when the real job is written
	}
	for _, slot := range planned.Plan.Slots {
		if slot.Node != "" {
			return slot.Node
		}
	}
	return ""
}

// readVolumes returns the volume records of all nodes.
func readVolumes(ctx context.Context, c console.Client) (records []api.VolumeCopy, err error) {
	list, err := console.ReadList[api.VolumeCopy](ctx, c, "/v1/volumes", nil)
	for _, item := range list.Items {
		records = append(records, item.Value)
	}
	return records, err
}

// localByNetwork checks whether the service shares a network namespace with another service that mounts paths on the project's host. If so,
// both must run there, and it returns the reason as text for the user. Otherwise it returns "".
func (pc *placer) localByNetwork(s *compose.Service) string {
	network := func(s *compose.Service) string { return cmp.Or(s.Job.NetworkOf(), s.Job.Name) }
	for i := range pc.plan.Services {
		if o := &pc.plan.Services[i]; o != s && network(o) == network(s) && o.Here() != "" {
			return fmt.Sprintf("it shares its network with %s, which mounts %s", o.Name, strings.Join(o.Mounts, ", "))
		}
	}
	return ""
}

// findNetworkOwners resolves "network_mode: container:NAME" for containers outside this deploy. A container name is an alias of its
// service, so the network mode is rewritten to refer to the job with that alias. It warns if no such job exists yet.
func (pc *placer) findNetworkOwners(ctx context.Context, c console.Client) error {
	var services []api.NamedService
	for i := range pc.plan.Services {
		s := &pc.plan.Services[i]
		name := s.Job.NetworkOf()
		hasJobName := func(o api.NamedService) bool { return o.Job == name }
		if name == "" || pc.plan.Has(name) {
			continue
		}

		if services == nil {
			ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
			defer cancel()
			var err error
			services, err = c.Services(ctx)
			if err != nil {
				return fmt.Errorf("cannot determine whose network %s uses: %w", s.Name, err)
			}
		}

		// A job name needs no rewriting.
		if slices.ContainsFunc(services, hasJobName) {
			continue
		}

		owner := slices.IndexFunc(services, func(o api.NamedService) bool {
			return slices.ContainsFunc(o.Aliases, func(alias string) bool { return strings.EqualFold(alias, name) })
		})
		if owner < 0 {
			pc.report.Warnf("%s will not start until job %s exists, because it uses that job's network", s.Name, name)
			continue
		}
		s.Job.NetworkMode = "job:" + services[owner].Job
	}
	return nil
}

// placeProxies constrains each reverse proxy that discovers containers through its local Docker engine, such as Traefik, to the same
// machine as the services that it discovers, and tells the user. Otherwise the proxy would route only to those tasks that happen to
// run beside it.
func (pc *placer) placeProxies(ctx context.Context, c console.Client) error {
	for _, proxy := range pc.plan.Services {
		var group []*compose.Service
		for i := range pc.plan.Services {
			if s := &pc.plan.Services[i]; s.Name == proxy.Name || slices.Contains(proxy.Finds, s.Name) {
				group = append(group, s)
			}
		}

		// Skip a service that discovers nothing, and a group that already has common constraints.
		if len(group) == 1 || sameConstraints(group) {
			continue
		}

		node, err := pc.commonNode(ctx, c, group)
		if err != nil {
			return fmt.Errorf("cannot find a node for %s and the services it discovers: %w", proxy.Name, err)
		}

		if node.ID == "" {
			pc.report.Warnf("%s only discovers containers on its own node, but %s can run on other nodes; "+
				"give them all the same deploy.placement constraint, such as node.hostname==NAME",
				proxy.Name, strings.Join(proxy.Finds, ", "))
			continue
		}

		for _, s := range group {
			if pin := placement.OnNode(node.ID); !slices.Contains(s.Job.Constraints, pin) {
				s.Job.Constraints = append(s.Job.Constraints, pin)
			}
		}

		if !slices.ContainsFunc(group, func(s *compose.Service) bool { return pc.shouldReportPin(*s, node.ID) }) {
			continue
		}

		pc.report.Notef("Pinning %s to %s together with %s, which only discovers containers on its own node",
			strings.Join(proxy.Finds, ", "), node.Name, proxy.Name)
	}
	return nil
}

// sameConstraints reports whether all services in the group have the same, non-empty constraints.
func sameConstraints(group []*compose.Service) bool {
	first := group[0].Job.Constraints
	return len(first) > 0 && !slices.ContainsFunc(group, func(s *compose.Service) bool { return !slices.Equal(s.Job.Constraints, first) })
}

// commonNode returns a node on which all services in the group can run together. If a constraint or a volume ties any of them to a node,
// that node is used. Otherwise it picks a ready node that grants the required permissions, preferring the connected node.
//
// It returns the zero Node if the services are tied to different nodes, or if an unpinned service is already deployed or has other
// constraints.
func (pc *placer) commonNode(ctx context.Context, c console.Client, group []*compose.Service) (node api.Node, err error) {
	var tiedNodes, needs []string
	for _, s := range group {
		old, deployed := pc.plan.stored[s.Job.Name]
		constraints := slices.Concat(s.Job.Constraints, old.Constraints)
		if id := placement.NodeOf(constraints); id != "" {
			tiedNodes = append(tiedNodes, string(id))
		} else if deployed || len(constraints) > 0 {
			return node, nil
		}
		if len(s.Adopts) > 0 {
			tiedNodes = append(tiedNodes, string(pc.site.host.ID))
		}
		needs = append(needs, s.Job.Access().Needs()...)
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	volumes, err := readVolumes(ctx, c)
	if err != nil {
		return node, err
	}

	// An existing volume ties its service to the node with the primary.
	for _, v := range volumes {
		if v.Used && slices.ContainsFunc(group, func(s *compose.Service) bool {
			return slices.ContainsFunc(s.Job.Volumes, func(mount api.Volume) bool {
				return mount.Named() && !mount.Anywhere() && mount.Source == v.Name
			})
		}) {
			tiedNodes = append(tiedNodes, string(v.Node))
		}
	}

	nodes, err := c.Nodes(ctx)
	if err != nil {
		return node, err
	}

	for _, n := range nodes {
		fits := n.Status == api.NodeReady && api.Lacks(needs, n.Allow) == ""

		// If any service is tied to a node, all ties must point to this node.
		if len(tiedNodes) > 0 {
			fits = !slices.ContainsFunc(tiedNodes, func(id string) bool { return id != string(n.ID) })
		}
		if fits && (node.ID == "" || n.Self) {
			node = n
		}
	}
	return node, nil
}
