package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// Services that share a volume run on one machine, and the first of them to start decides on which. The cluster knows nothing
// of the others by then. So deploy decides for the whole group before it stores a job.

// A group has the services that must run on one machine, since volumes or a network join them.
type group []*compose.Service

// groupsOf returns the groups that have a volume, also those of one service. Global services are in none.
func groupsOf(services []*compose.Service) (all []group) {
	network := func(s *compose.Service) string { return cmp.Or(s.Job.NetworkOf(), s.Job.Name) }
	for _, s := range services {
		if s.Job.Type == api.GlobalJob {
			continue
		}
		var joined group
		all = slices.DeleteFunc(all, func(g group) bool {
			joins := slices.ContainsFunc(g, func(o *compose.Service) bool {
				return network(o) == network(s) || slices.ContainsFunc(s.Job.BindingVolumes(0), func(name string) bool { return binds(o, name) })
			})
			if joins {
				joined = append(joined, g...)
			}
			return joins
		})
		all = append(all, append(joined, s))
	}
	return slices.DeleteFunc(all, func(g group) bool { return len(g.volumes()) == 0 })
}

// binds reports whether the volume of that name holds the first task of s to a machine.
func binds(s *compose.Service, volume string) bool {
	return slices.Contains(s.Job.BindingVolumes(0), volume)
}

// volumes returns the volumes that hold the group to a machine, each once.
func (g group) volumes() (out []api.Volume) {
	for _, s := range g {
		for _, v := range s.Job.Volumes {
			if v.Named() && binds(s, v.For(0).Source) && !slices.ContainsFunc(out, func(o api.Volume) bool { return o.Source == v.Source }) {
				out = append(out, v)
			}
		}
	}
	return out
}

func (g group) String() string {
	return strings.Join(slices.Sorted(slices.Values(texts(g, func(s *compose.Service) string { return s.Name }))), ", ")
}

// share gives each service the limits of all in its group. Those that are not deployed this time count too.
func (d *deployCommand) share(ctx context.Context, c client) error {
	var services []*compose.Service
	for i := range d.plan.Services {
		services = append(services, &d.plan.Services[i])
	}
	for _, s := range d.whole {
		if d.plan.Has(s.Job.Name) {
			continue
		}
		if s.Here() != "" && d.here.ID != "" && isLocal(d.here) {
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), onNode+string(d.here.ID))
		}
		services = append(services, &s)
	}
	groups := slices.DeleteFunc(groupsOf(services), func(g group) bool {
		return len(g) == 1 && g[0].Here() == "" || !slices.ContainsFunc(g, func(s *compose.Service) bool { return d.plan.Has(s.Job.Name) })
	})
	if len(groups) == 0 {
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	nodes, err := c.Nodes(asking)
	if err != nil {
		return fmt.Errorf("cannot find out where services that share a volume can run: %w", err)
	}
	volumes, err := read[api.VolumeCopy](asking, c, "/v1/volumes", nil)
	if err != nil {
		return fmt.Errorf("cannot find out which volumes the cluster has: %w", err)
	}
	for _, g := range groups {
		var have []api.VolumeCopy
		for _, item := range volumes.Items {
			if v := item.Value; v.Used && !v.Shared && slices.ContainsFunc(g, func(s *compose.Service) bool { return binds(s, v.Name) }) {
				have = append(have, v)
			}
		}
		if apart, err := d.apart(g, have, nodes); err != nil {
			return err
		} else if apart || len(g) == 1 {
			continue
		}
		if err := d.limit(g, len(have) > 0, nodes); err != nil {
			return err
		}
		d.gather(ctx, c, g, have, nodes)
	}
	return nil
}

// apart reports whether a service of g mounts something of this machine while a volume of g is on another one. A task goes to
// its volume, and would use the directories that it finds there. So apart fails, unless the service has done so before.
func (d *deployCommand) apart(g group, have []api.VolumeCopy, nodes []api.Node) (found bool, err error) {
	at := slices.IndexFunc(have, func(v api.VolumeCopy) bool {
		return v.Node != d.here.ID && !slices.ContainsFunc(nodes, func(n api.Node) bool { return n.ID == v.Node && sameMachine(n, d.here) })
	})
	for _, s := range g {
		if at < 0 || s.Here() == "" {
			continue
		}
		v := have[at]
		found = true
		if !d.plan.Has(s.Job.Name) {
			continue
		}
		text := fmt.Sprintf("%s has to run on %s, since %s, but the volume %s that it needs is on %s", s.Name, d.here.Name, s.Here(), v.Name, v.NodeName)
		hint := fmt.Sprintf("run orch deploy on %s, or bring the volume here: orch volume ls names a job that has it, and orch move --help says how", v.NodeName)
		if slices.ContainsFunc(s.Job.Volumes, func(m api.Volume) bool {
			return m.OfNode() && !slices.ContainsFunc(d.jobs[s.Job.Name].Volumes, func(o api.Volume) bool { return o.OfNode() && o.Source == m.Source })
		}) {
			return true, api.Errorf(api.Invalid, "%s cannot be deployed: %s", d.plan.Project, text).WithHint("%s", hint)
		}
		d.say("warning: %s, so it uses the directories of %s. To change that, %s", text, v.NodeName, hint)
	}
	return found, nil
}

// sameMachine reports whether two nodes have the same address, as agents do that share an engine.
func sameMachine(a, b api.Node) bool {
	hostA, _, errA := net.SplitHostPort(a.Address)
	hostB, _, errB := net.SplitHostPort(b.Address)
	return errA == nil && errB == nil && (hostA == hostB || net.ParseIP(hostA).IsLoopback() && net.ParseIP(hostB).IsLoopback())
}

// limit gives each service of g the constraints of all. If these rule each other out, it fails, unless the group has its data already.
func (d *deployCommand) limit(g group, hasData bool, nodes []api.Node) error {
	fits := func(constraints []string) bool {
		return slices.ContainsFunc(nodes, func(n api.Node) bool { return api.Job{Constraints: constraints}.Misfit(n.Traits()) == "" })
	}
	var all []string
	each := true
	for _, s := range g {
		all, each = append(all, s.Job.Constraints...), each && fits(s.Job.Constraints)
	}
	if all = slices.Compact(slices.Sorted(slices.Values(all))); each && len(all) > 0 && !fits(all) {
		if hasData {
			return nil
		}
		return api.Errorf(api.Invalid, "%s cannot be deployed: %s share a volume, and no machine meets all their constraints: %s", d.plan.Project, g, strings.Join(all, ", ")).
			WithHint("change the constraints, or give each service a volume of its own")
	}
	here := onNode + string(d.here.ID)
	for _, s := range g {
		for _, text := range all {
			if !d.plan.Has(s.Job.Name) || slices.Contains(s.Job.Constraints, text) {
				continue
			}
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), text)
			if i := slices.IndexFunc(g, func(o *compose.Service) bool { return o.Here() != "" }); text == here && i >= 0 {
				d.needs = append(d.needs, s.Job.Access().Needs()...)
				d.say("%s runs only on %s: a volume ties it to %s, which %s", s.Name, d.here.Name, g[i].Name, strings.TrimPrefix(g[i].Here(), "it "))
			}
		}
	}
	return nil
}

// A gathering has the volumes of a group that are to be made on one machine before any service starts.
type gathering struct {
	group   group
	node    api.NodeID
	volumes []api.Volume
}

// gather chooses the machine for the new volumes of g, where constraints cannot say it: beside those that the group has, or
// where all of its services are allowed.
func (d *deployCommand) gather(ctx context.Context, c client, g group, have []api.VolumeCopy, nodes []api.Node) {
	to := gathering{group: g}
	exists := map[string]bool{}
	for _, v := range have {
		to.node, exists[v.Name] = cmp.Or(to.node, v.Node), true
	}
	for _, s := range g {
		for _, v := range s.Adopts {
			to.node, exists[v.Source] = cmp.Or(to.node, d.here.ID), true
		}
	}
	all := g.volumes()
	to.volumes = slices.DeleteFunc(slices.Clone(all), func(v api.Volume) bool { return exists[v.Source] })
	pinned := slices.ContainsFunc(g[0].Job.Constraints, func(text string) bool { return strings.HasPrefix(text, onNode) })
	if len(to.volumes) == 0 || pinned || slices.ContainsFunc(all, func(v api.Volume) bool { return v.For(0).Source != v.Source }) {
		return // nothing is left to choose, or each task has a place of its own
	}
	var unfit []string
	for _, n := range nodes {
		if slices.ContainsFunc(g, func(s *compose.Service) bool {
			return api.Lacks(s.Job.Access().Needs(), n.Allow) != "" || api.Job{ContainerOptions: s.Job.ContainerOptions}.Misfit(n.Traits()) != ""
		}) {
			unfit = append(unfit, "node.id!="+string(n.ID))
		}
	}
	// If all mount one volume that decides the machine, they follow it by themselves.
	follow := slices.ContainsFunc(all, func(v api.Volume) bool {
		return (exists[v.Source] || to.node == "" && len(unfit) == 0) && !slices.ContainsFunc(g, func(s *compose.Service) bool { return !binds(s, v.Source) })
	})
	if to.node == "" && (!follow || d.dryRun) {
		to.node = d.choose(ctx, c, g, unfit)
	}
	switch {
	case to.node == "":
	case d.dryRun: // the cluster will only know the volumes later
		to.pin(func(s *compose.Service) bool { _, runs := d.jobs[s.Job.Name]; return !runs })
	case !follow:
		d.gatherings = append(d.gatherings, to)
	}
}

// choose returns the machine that would take one task with the reservations of all services of g, or "" if none would.
func (d *deployCommand) choose(ctx context.Context, c client, g group, unfit []string) api.NodeID {
	i := slices.IndexFunc(g, func(s *compose.Service) bool { return d.plan.Has(s.Job.Name) && s.Job.NetworkOf() == "" })
	if i < 0 {
		return ""
	}
	job := g[i].Job
	job.Replicas, job.Ports, job.Resources, job.Limits, job.Constraints = 1, nil, api.Resources{}, api.Resources{}, slices.Concat(job.Constraints, unfit)
	for _, s := range g {
		job.Resources = job.Resources.Add(s.Job.Resources)
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	planned, err := c.Plan(ctx, job, false, d.options(job))
	if err != nil {
		return "" // what is wrong is said when the job is written
	}
	for _, slot := range planned.Plan.Slots {
		if slot.Node != "" {
			return slot.Node
		}
	}
	return ""
}

// pin holds some services of the group to the machine.
func (to gathering) pin(which func(*compose.Service) bool) {
	for _, s := range to.group {
		if at := onNode + string(to.node); which(s) && !slices.Contains(s.Job.Constraints, at) {
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), at)
		}
	}
}

// makeVolumes makes the volumes that gather has noted. If the cluster does not do that, since the token may not or the machine
// is away, constraints hold the services there until the next deploy.
func (d *deployCommand) makeVolumes(ctx context.Context, c client) {
	for _, to := range d.gatherings {
		for _, v := range to.volumes {
			if _, err := c.CreateVolume(ctx, api.VolumeCreation{Name: v.Source, Node: string(to.node), Driver: v.Driver, Options: v.Options}); err != nil {
				to.pin(func(*compose.Service) bool { return true })
				break
			}
		}
	}
}
