package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// Services that start at the same time can each make a new volume that they share on another machine. The cluster keeps the
// older one, and a service that has done its work in the other one does it again. So deploy makes such volumes first.

// A gathering has the volumes of a group that are to be made on one machine before any service starts.
type gathering struct {
	group   group
	node    api.NodeID // "" if none can be chosen
	volumes []api.Volume
	byAll   bool // there is one volume, which all services of the group mount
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
	isNew := func(v api.Volume) bool { return !exists[v.For(0).Source] }
	ofOneTask := func(v api.Volume) bool { return v.For(0).Source != v.Source }
	to.volumes = slices.DeleteFunc(slices.Clone(all), func(v api.Volume) bool {
		return !isNew(v) || !slices.ContainsFunc(g, func(s *compose.Service) bool { return d.plan.Has(s.Job.Name) && binds(s, v.For(0).Source) })
	})
	if len(to.volumes) == 0 || pinOf(g[0].Job) != "" {
		return // nothing is left to choose
	}
	// All services follow a volume that they all mount, and make their other volumes beside it.
	common := slices.DeleteFunc(slices.Clone(all), func(v api.Volume) bool {
		return slices.ContainsFunc(g, func(s *compose.Service) bool { return !binds(s, v.For(0).Source) })
	})
	decided := slices.ContainsFunc(common, func(v api.Volume) bool { return !isNew(v) })
	if len(common) > 0 && to.node == "" {
		to.volumes, to.byAll = common[:1], true
	}
	if slices.ContainsFunc(to.volumes, ofOneTask) {
		to.node = "" // each task has a place of its own
	} else if to.node == "" {
		to.node = d.choose(ctx, c, g, nodes)
	}
	switch {
	case !d.dryRun && !decided:
		d.gatherings = append(d.gatherings, to)
	case d.dryRun && to.node != "": // the cluster will only know the volumes later
		g.pin(to.node, func(s *compose.Service) bool { _, runs := d.jobs[s.Job.Name]; return !runs })
	}
}

// choose returns the machine that would take one task with the reservations, volumes and ports of all services of g, or "" if
// none would.
func (d *deployCommand) choose(ctx context.Context, c client, g group, nodes []api.Node) api.NodeID {
	i := slices.IndexFunc(g, func(s *compose.Service) bool { return d.plan.Has(s.Job.Name) && s.Job.NetworkOf() == "" })
	if i < 0 {
		return ""
	}
	job := g[i].Job
	job.Replicas, job.Schedule, job.TimeZone, job.Ports, job.Resources, job.Limits = 1, "", "", nil, api.Resources{}, api.Resources{}
	for _, n := range nodes {
		if slices.ContainsFunc(g, func(s *compose.Service) bool {
			return api.Lacks(s.Job.Access().Needs(), n.Allow) != "" || api.Job{ContainerOptions: s.Job.ContainerOptions}.Misfit(n.Traits()) != ""
		}) {
			job.Constraints = append(slices.Clip(job.Constraints), "node.id!="+string(n.ID))
		}
	}
	for _, s := range g {
		job.Resources = job.Resources.Add(s.Job.Resources)
		if job.NetworkMode == "" {
			job.Ports = append(job.Ports, s.Job.HostPorts()...)
		}
	}
	for k, v := range g.volumes() { // an engine that has one of them from docker compose wins the auction
		if !binds(g[i], v.For(0).Source) {
			v.Target = fmt.Sprintf("/orch-volume-%d", k)
			job.Volumes = append(slices.Clip(job.Volumes), v)
		}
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

// pin holds some services of g to a machine.
func (g group) pin(node api.NodeID, which func(*compose.Service) bool) {
	for _, s := range g {
		if at := onNode + string(node); which(s) && !slices.Contains(s.Job.Constraints, at) {
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), at)
		}
	}
}

// pinOf returns the node to which a constraint holds a job by its id, or "".
func pinOf(j api.Job) api.NodeID {
	for _, text := range j.Constraints {
		if id, ok := strings.CutPrefix(text, onNode); ok {
			return api.NodeID(id)
		}
	}
	return ""
}

// makeVolumes makes the volumes that gather has noted. The cluster may not do that, since the token may not or the machine is
// away. Then one service makes the volume that all mount or, if there is none, constraints hold the services on the machine until
// the next deploy.
func (d *deployCommand) makeVolumes(ctx context.Context, c client) {
	for _, to := range d.gatherings {
		made := to.node != ""
		for _, v := range to.volumes {
			if made {
				_, err := c.CreateVolume(ctx, api.VolumeCreation{Name: v.Source, Node: string(to.node), Driver: v.Driver, Options: v.Options, Project: d.plan.Project})
				made = err == nil
			}
		}
		switch {
		case made:
		case to.byAll || to.node == "":
			d.oneFirst(to.group)
		default:
			to.group.pin(to.node, func(*compose.Service) bool { return true })
		}
	}
}

// oneFirst has each service of g wait until the first one runs that mounts the same volume. That makes no circle, since the plan
// has each service after those that it depends on.
func (d *deployCommand) oneFirst(g group) {
	first := map[string]string{} // services, by volume
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		if !slices.Contains(g, s) || s.Job.Schedule != "" || s.Job.Replicas == 0 {
			continue
		}
		for _, volume := range s.Job.BindingVolumes(0) {
			if first[volume] == "" {
				first[volume] = s.Name
			} else if !slices.ContainsFunc(s.After, func(a compose.Condition) bool { return a.Service == first[volume] }) {
				s.After = append(s.After, compose.Condition{Service: first[volume], Condition: compose.Started})
			}
		}
	}
}
