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

// placement returns a planner of placements that works on the plan, with what is known of the cluster so far.
func (p *plan) placement() *placement.Planner {
	local := p.hasNodeDir() || isLocal(p.site.host)
	return &placement.Planner{Plan: &p.Plan, All: p.allServices, Jobs: p.stored, Self: p.site.host, Local: local, DryRun: p.opts.DryRun}
}

// accept prints what p has decided, and records what site.host has to allow for that.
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

// colocate makes sure that services which share a volume start on one machine. It records in plan.newVolumes the volumes that have
// to be created for that before any service starts.
func (pc *placer) colocate(ctx context.Context, c console.Client) (err error) {
	p := pc.plan.placement()
	groups := p.GroupsWithVolumes()
	if len(groups) == 0 {
		return nil
	}

	reading, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	var cluster placement.Cluster
	cluster.Nodes, err = c.Nodes(reading)
	if err != nil {
		return fmt.Errorf("cannot determine where services that share a volume can run: %w", err)
	}

	cluster.Volumes, err = readVolumes(reading, c)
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

// localByNetwork returns why s must run on this machine if it shares a network namespace with a service that must, and otherwise "".
func (pc *placer) localByNetwork(s *compose.Service) string {
	network := func(s *compose.Service) string { return cmp.Or(s.Job.NetworkOf(), s.Job.Name) }
	for i := range pc.plan.Services {
		if o := &pc.plan.Services[i]; o != s && network(o) == network(s) && o.Here() != "" {
			return fmt.Sprintf("it shares its network with %s, which mounts %s", o.Name, strings.Join(o.Mounts, ", "))
		}
	}
	return ""
}

// findNetworkOwners resolves network_mode: container:NAME where the container belongs to another project. The container's name is an
// alias of its service, so the job's network mode is set to the job with that alias. If there is none yet, it warns.
func (pc *placer) findNetworkOwners(ctx context.Context, c console.Client) error {
	var services []api.NamedService
	for i := range pc.plan.Services {
		s := &pc.plan.Services[i]
		name := s.Job.NetworkOf()
		is := func(o api.NamedService) bool { return o.Job == name }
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

		if slices.ContainsFunc(services, is) {
			continue
		}

		at := slices.IndexFunc(services, func(o api.NamedService) bool {
			return slices.ContainsFunc(o.Aliases, func(alias string) bool { return strings.EqualFold(alias, name) })
		})
		if at < 0 {
			pc.report.Warnf("%s will not start until job %s exists, because it uses that job's network", s.Name, name)
			continue
		}
		s.Job.NetworkMode = "job:" + services[at].Job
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
			if at := placement.OnNode(node.ID); !slices.Contains(s.Job.Constraints, at) {
				s.Job.Constraints = append(s.Job.Constraints, at)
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

// sameConstraints reports whether all services in group have constraints, and the same ones.
func sameConstraints(group []*compose.Service) bool {
	first := group[0].Job.Constraints
	return len(first) > 0 && !slices.ContainsFunc(group, func(s *compose.Service) bool { return !slices.Equal(s.Job.Constraints, first) })
}

// commonNode returns the node on which all services in group can run together. That is the node to which a constraint or a volume
// ties some of them or, for new services, a ready node that allows them all, preferably the one that answers. It returns the zero
// Node if a service runs already without being tied to a node, has other constraints, or if they are tied to different nodes.
func (pc *placer) commonNode(ctx context.Context, c console.Client, group []*compose.Service) (node api.Node, err error) {
	var bound, needs []string
	for _, s := range group {
		old, known := pc.plan.stored[s.Job.Name]
		all := slices.Concat(s.Job.Constraints, old.Constraints)
		if id := placement.NodeOf(all); id != "" {
			bound = append(bound, string(id))
		} else if known || len(all) > 0 {
			return node, nil
		}
		if len(s.Adopts) > 0 {
			bound = append(bound, string(pc.site.host.ID))
		}
		needs = append(needs, s.Job.Access().Needs()...)
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	volumes, err := readVolumes(ctx, c)
	if err != nil {
		return node, err
	}

	for _, v := range volumes {
		if v.Used && slices.ContainsFunc(group, func(s *compose.Service) bool {
			return slices.ContainsFunc(s.Job.Volumes, func(of api.Volume) bool {
				return of.Named() && !of.Anywhere() && of.Source == v.Name
			})
		}) {
			bound = append(bound, string(v.Node))
		}
	}

	nodes, err := c.Nodes(ctx)
	if err != nil {
		return node, err
	}

	for _, n := range nodes {
		fits := n.Status == api.NodeReady && api.Lacks(needs, n.Allow) == ""
		if len(bound) > 0 {
			fits = !slices.ContainsFunc(bound, func(id string) bool { return id != string(n.ID) })
		}
		if fits && (node.ID == "" || n.Self) {
			node = n
		}
	}
	return node, nil
}
