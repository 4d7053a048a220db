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
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// Services that share a volume run on one machine, and the first of them to start decides on which. The cluster knows nothing
// of the others by then. So deploy decides for the whole group before it stores a job.

// A group has the services that must run on one machine, since volumes or a network join them.
type group []*compose.Service

// groupsOf returns all groups, also those of one service. Global services are in none.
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
	return all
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

// groups returns the groups of which some service is deployed. They also have the services that are not deployed this time.
func (d *deployCommand) groups() []group {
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
	return slices.DeleteFunc(groupsOf(services), func(g group) bool {
		return !slices.ContainsFunc(g, func(s *compose.Service) bool { return d.plan.Has(s.Job.Name) })
	})
}

// copies returns those of the cluster's volumes that hold g to a machine.
func (g group) copies(volumes output.List[api.VolumeCopy]) (have []api.VolumeCopy) {
	for _, item := range volumes.Items {
		if v := item.Value; v.Used && !v.Shared && slices.ContainsFunc(g, func(s *compose.Service) bool { return binds(s, v.Name) }) {
			have = append(have, v)
		}
	}
	return have
}

// share gives each service the limits of all in its group.
func (d *deployCommand) share(ctx context.Context, c client) error {
	groups := slices.DeleteFunc(d.groups(), func(g group) bool { return len(g.volumes()) == 0 || len(g) == 1 && g[0].Here() == "" })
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
		have := g.copies(volumes)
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
	at := d.firstElsewhere(have, nodes)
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

// firstElsewhere returns the index of the first volume that is on another machine than this one, or -1.
func (d *deployCommand) firstElsewhere(have []api.VolumeCopy, nodes []api.Node) int {
	return slices.IndexFunc(have, func(v api.VolumeCopy) bool {
		return v.Node != d.here.ID && !slices.ContainsFunc(nodes, func(n api.Node) bool { return n.ID == v.Node && sameMachine(n, d.here) })
	})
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

// keepCompleted leaves a batch job that is complete as it is, if only the constraints differ that deploy has added to those
// of the file. Any change would run it again.
func (d *deployCommand) keepCompleted() {
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		old := d.jobs[s.Job.Name]
		if old.Type != api.BatchJob || old.Schedule != "" || old.Status == nil || old.Status.State != api.JobComplete ||
			slices.ContainsFunc(s.Constraints, func(text string) bool { return !slices.Contains(old.Constraints, text) }) {
			continue
		}
		kept := *s
		kept.Job.Constraints = old.Constraints
		kept.KeepReservation(old)
		old.Secrets = slices.Clone(old.Secrets)
		for k := range old.Secrets {
			old.Secrets[k].Version = "" // the cluster sets it
		}
		if len(old.Differs(kept.Job)) == 0 {
			*s = kept
		}
	}
}
