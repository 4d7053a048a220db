package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

const onNode = "node.id==" // how the constraint begins that holds a service to one machine

// together has services run on the same machine as the proxy that finds their containers there, and says so.
// Otherwise it would pass requests only to those that run beside it by chance.
func (d *deployCommand) together(ctx context.Context, c client) error {
	for _, proxy := range d.plan.Services {
		var group []*compose.Service
		for i := range d.plan.Services {
			if s := &d.plan.Services[i]; s.Name == proxy.Name || slices.Contains(proxy.Finds, s.Name) {
				group = append(group, s)
			}
		}
		if len(group) == 1 || haveSame(group) {
			continue
		}
		node, err := d.common(ctx, c, group)
		if err != nil {
			return fmt.Errorf("cannot find a machine for %s and the services that it finds: %w", proxy.Name, err)
		}
		if node.ID == "" {
			d.say("warning: %s finds only the containers of its own machine, and %s can run on others. Write the same constraint below deploy.placement of all, such as node.hostname==NAME",
				proxy.Name, strings.Join(proxy.Finds, ", "))
			continue
		}
		for _, s := range group {
			if at := onNode + string(node.ID); !slices.Contains(s.Job.Constraints, at) {
				s.Job.Constraints = append(s.Job.Constraints, at)
			}
		}
		d.say("%s runs only on %s, and so does %s: it finds only the containers of its own machine", strings.Join(proxy.Finds, ", "), node.Name, proxy.Name)
	}
	return nil
}

// haveSame reports whether constraints hold all of these services to the same machines already.
func haveSame(group []*compose.Service) bool {
	first := group[0].Job.Constraints
	return len(first) > 0 && !slices.ContainsFunc(group, func(s *compose.Service) bool { return !slices.Equal(s.Job.Constraints, first) })
}

// common returns the machine on which these services run together. It is the one where some have to run already or,
// for new services, the one that answers or another that allows them. If they run where they like, or have other
// constraints or data on several machines, it returns none.
func (d *deployCommand) common(ctx context.Context, c client, group []*compose.Service) (node api.Node, err error) {
	var bound, needs []string
	for _, s := range group {
		old, known := d.jobs[s.Job.Name]
		all := slices.Concat(s.Job.Constraints, old.Constraints)
		i := slices.IndexFunc(all, func(text string) bool { return strings.HasPrefix(text, onNode) })
		if i >= 0 {
			bound = append(bound, strings.TrimPrefix(all[i], onNode))
		} else if known || len(all) > 0 {
			return node, nil
		}
		if len(s.Adopts) > 0 {
			bound = append(bound, string(d.here.ID))
		}
		needs = append(needs, s.Job.Access().Needs()...)
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	volumes, err := read[api.VolumeCopy](ctx, c, "/v1/volumes", nil)
	if err != nil {
		return node, err
	}
	for _, v := range volumes.Items {
		if v.Value.Used && slices.ContainsFunc(group, func(s *compose.Service) bool {
			return slices.ContainsFunc(s.Job.Volumes, func(of api.Volume) bool { return of.Named() && !of.Anywhere() && of.Source == v.Value.Name })
		}) {
			bound = append(bound, string(v.Value.Node))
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
