package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// A service such as Portainer or node-exporter would start on any machine, and show that one. Whoever deploys it means this one.

// watch has services that mount the engine's socket, /proc, /sys or / run on this machine, with the others of their group.
// If this machine is no node, the one that answers counts. Services that run already stay as they are.
func (d *deployCommand) watch(ctx context.Context, c client) (err error) {
	groups := slices.DeleteFunc(d.groups(), func(g group) bool { return g.watcher() == nil || slices.ContainsFunc(g, isPlaced) })
	if len(groups) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if d.here, err = c.Node(ctx, "self"); err != nil {
		return fmt.Errorf("cannot find out which node this machine is: %w", err)
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot find out which machines the cluster has: %w", err)
	}
	volumes, err := read[api.VolumeCopy](ctx, c, "/v1/volumes", nil)
	if err != nil {
		return fmt.Errorf("cannot find out which volumes the cluster has: %w", err)
	}
	for _, g := range groups {
		d.watchFrom(g, g.copies(volumes), nodes)
	}
	return nil
}

// watcher returns the first service of g that watches its machine, or nil.
func (g group) watcher() *compose.Service {
	if i := slices.IndexFunc(g, func(s *compose.Service) bool { return len(s.Watches) > 0 }); i >= 0 {
		return g[i]
	}
	return nil
}

// isPlaced reports whether the file or deploy has said where s runs, or whether s needs several machines.
func isPlaced(s *compose.Service) bool {
	most := s.Job.MaxPerNode
	if slices.ContainsFunc(s.Job.HostPorts(), func(p api.Port) bool { return p.Published != 0 }) {
		most = 1
	}
	return len(s.Constraints) > 0 || pinOf(s.Job) != "" || most > 0 && s.Job.Replicas > most
}

// watchFrom chooses the machine for a group with a watcher. Have are the volumes that the cluster has of the group.
func (d *deployCommand) watchFrom(g group, have []api.VolumeCopy, nodes []api.Node) {
	all := func(*compose.Service) bool { return true }
	for _, s := range g {
		old, runs := d.jobs[s.Job.Name]
		if runs && len(s.Watches) == 0 && len(have) == 0 && pinOf(old) == "" {
			return // it lends or borrows the network, and may run on another machine
		}
		if !slices.ContainsFunc(old.Volumes, func(v api.Volume) bool { return compose.ShowsMachine(v.Source) }) {
			continue // it is new, or is replaced anyway
		}
		was := pinOf(old)
		if was == "" {
			return
		}
		if slices.ContainsFunc(nodes, func(n api.Node) bool { return n.ID == was }) { // else that machine has left the cluster
			g.pin(was, all)
			return
		}
	}
	w := g.watcher()
	why := strings.Join(w.Watches, ", ")
	if at := d.firstElsewhere(have, nodes); at >= 0 {
		d.say("%s mounts %s of %s, since the volume %s is there", w.Name, why, have[at].NodeName, have[at].Name)
		return
	}
	var needs []string
	for _, s := range g {
		if s.Job.Misfit(d.here.Traits()) != "" {
			return // it needs another platform, or GPUs
		}
		needs = append(needs, s.Job.Access().Needs()...)
	}
	if !slices.Contains(d.here.Drivers, "docker") || !isLocal(d.here) && api.Lacks(needs, d.here.Allow) != "" {
		return
	}
	d.needs = append(d.needs, needs...)
	if len(g.volumes()) > 0 && slices.ContainsFunc(g, func(s *compose.Service) bool { return s.Job.Copies > 0 }) {
		d.startHere(g, have)
		d.say("%s starts on %s: it mounts %s", w.Name, d.here.Name, why)
		return
	}
	g.pin(d.here.ID, all)
	d.say("%s runs only on %s: it mounts %s. A constraint or mode: global changes that", w.Name, d.here.Name, why)
	for _, s := range g {
		if s != w && d.plan.Has(s.Job.Name) {
			d.say("%s runs only on %s: a volume or a network ties it to %s", s.Name, d.here.Name, w.Name)
		}
	}
}

// startHere has the new volumes of g made on this machine. A constraint would keep their copies from taking over.
func (d *deployCommand) startHere(g group, have []api.VolumeCopy) {
	for _, s := range g {
		for _, v := range (group{s}).volumes() {
			if !slices.ContainsFunc(have, func(c api.VolumeCopy) bool { return c.Name == v.Source }) && v.For(0).Source == v.Source {
				s.Adopts = append(s.Adopts, v)
			}
		}
	}
	if d.dryRun { // the cluster will only know the volumes later
		g.pin(d.here.ID, func(s *compose.Service) bool { return len(s.Adopts) > 0 })
	}
}
