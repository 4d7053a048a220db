package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A placer adds constraints to services that must run on a particular node, or on the same node as other services.
type placer struct {
	plan   *plan
	opts   *Options
	site   *site
	env    *console.Env
	engine engine
	report output.Reporter

	needs []string // what the host has to allow (orch start --allow) for the services placed on it
}

// placeLocal pins a service to the project's host if it mounts a path there, or shares a network namespace with a service that does. It
// tells the user, and records the permissions that the node must grant in pc.needs.
//
// The project's host is the node named by the node directory, or else this machine. placeLocal fails if a service needs this machine but
// the connected node is a different host.
func (pc *placer) placeLocal(ctx context.Context, c console.Client) error {
	mayNeedHost := func(s compose.Service) bool {
		return s.Here() != "" || len(s.Trees) > 0 || slices.ContainsFunc(s.Job.Volumes, api.Volume.Named)
	}
	sendsImages := len(pc.plan.Builds())+len(pc.plan.prebuilt) > 0
	if !sendsImages && !pc.plan.hasNodeDir() && !slices.ContainsFunc(pc.plan.Services, mayNeedHost) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	if err := pc.site.findSelf(ctx, c); err != nil {
		return err
	}

	pc.plan.keepNodeDir()
	nodeUsesLocalEngine := !pc.site.remote && slices.Contains(pc.site.self.Drivers, "docker")
	if err := pc.findVolumes(ctx, c, nodeUsesLocalEngine && pc.isHost(pc.site.self)); err != nil {
		return err
	}

	if err := pc.findHost(ctx, c); err != nil {
		return err
	}

	for i := range pc.plan.Services {
		s := &pc.plan.Services[i]
		if pc.site.remote && !pc.plan.hasNodeDir() && needsHost(*s) {
			return pc.wrongHostError(ctx, c, s)
		}

		pc.labelNodeDir(s)
		reason := cmp.Or(s.Here(), pc.localByNetwork(s))
		if reason == "" {
			pc.noteAdoption(s)
			continue
		}

		if !pc.plan.hasNodeDir() {
			pc.plan.MountLive(s)
		}

		pc.needs = append(pc.needs, s.Job.Access().Needs()...)
		s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(pc.site.host.ID))
		if err := pc.notePlace(ctx, c, s, reason); err != nil {
			return err
		}
	}
	return nil
}

// notePlace tells the user where a service will run that was pinned to the project's host for the given reason. Existing data on another
// node overrides the pin. That is an error if the service is already deployed and the user chose the host explicitly with a node directory.
func (pc *placer) notePlace(ctx context.Context, c console.Client, s *compose.Service, reason string) error {
	dataNode, nodeName, err := pc.plan.dataNode(ctx, c, s)
	elsewhere := dataNode != "" && dataNode != pc.site.host.ID
	_, exists := pc.plan.stored[s.Job.Name]
	switch {
	case err != nil:
		return fmt.Errorf("cannot determine which node has the data of %s: %w", s.Name, err)
	case elsewhere && pc.plan.hasNodeDir() && !exists:
		pc.report.Warnf("%s starts on %s, where its data is, instead of %s: %s. Specify %[2]s in later deploys; "+
			"to move the service to %[3]s, see: orch move --help", s.Name, nodeName, pc.site.host.Name, reason)
	case elsewhere && pc.plan.hasNodeDir(): // the task would stay with its data, while the user expects the files of the named node
		return api.Errorf(api.VolumeDiffers, "cannot deploy %s: %s has its data on %s, not on %s. Nothing was changed",
			pc.plan.Project, s.Name, nodeName, pc.site.host.Name).
			WithHint("to keep using that data, add --node-directory %s:%s. To use the files on %s instead, deploy again after running: "+
				"orch stop %s && orch move %[4]s.0 %[3]s",
				nodeName, pc.plan.NodeDir.Dir, pc.site.host.Name, s.Job.Name)
	case elsewhere:
		pc.report.Notef("%s has its data on %s, not on this host: %s", s.Name, nodeName, reason)
	case pc.shouldReportPin(*s, pc.site.host.ID):
		pc.report.Notef("%s runs only on %s: %s", s.Name, pc.site.host.Name, reason)
	}
	return nil
}

// shouldReportPin reports whether to tell the user that the service is pinned to the node. A pin is reported when it is new, and in every
// dry run.
func (pc *placer) shouldReportPin(s compose.Service, node api.NodeID) bool {
	return pc.opts.DryRun || !slices.Contains(pc.plan.storedService(s).Constraints, placement.OnNode(node))
}

// dataNode returns the ID and name of the node that holds the service's bind-mounted data from an earlier deploy, even if that job has
// since been removed. The ID is empty if there is no such node. A task that was moved with its directory stays on the new node regardless
// of its constraints.
func (p *plan) dataNode(ctx context.Context, c console.Client, s *compose.Service) (id api.NodeID, name string, err error) {
	isStillMounted := func(v api.Volume) bool { return slices.Contains(s.Job.Data(), pathOf(v)) }
	old, exists := p.stored[s.Job.Name]
	if !exists {
		id, name = formerDataNode(ctx, c, s.Job)
		return id, name, nil
	}

	if old.Type == api.GlobalJob || !slices.ContainsFunc(old.Volumes, isStillMounted) {
		return "", "", nil
	}

	t, err := c.Task(ctx, api.TaskID{Job: old.Name}.Slot())
	if err != nil && api.CodeOf(err) != api.TaskNotFound {
		return "", "", err
	}

	// Home is the node with the task's data. Its name needs a lookup only if the task is not assigned to that node.
	if t.Home == "" || t.Node == t.Home {
		return t.Home, t.NodeName, nil
	}

	n, _ := c.Node(ctx, string(t.Home)) // fall back to the ID if the node is gone
	return t.Home, cmp.Or(n.Name, t.Home.Short()), nil
}

// formerDataNode returns the ID and name of the node on which a removed job of the same name left data directories that the new job mounts.
// It finds the node with a dry run, and returns empty values if there is none.
func formerDataNode(ctx context.Context, c console.Client, job api.Job) (id api.NodeID, name string) {
	if job.Type == api.GlobalJob || len(job.Data()) == 0 {
		return "", ""
	}

	// These could make the dry run fail, because the deploy may still have to create them or take them from another job.
	job.Secrets, job.Ports, job.Domains = nil, nil, nil
	planned, err := c.Plan(ctx, job, true, api.WriteOptions{KeepDigest: true})
	isKept := func(d api.PlanData) bool { return d.Effect == api.DataKept && slices.Contains(job.Data(), d.Source) }
	if err != nil || len(planned.Plan.Slots) == 0 || !slices.ContainsFunc(planned.Plan.Data, isKept) { // a later check reports the error
		return "", ""
	}
	return planned.Plan.Slots[0].Node, planned.Plan.Slots[0].NodeName
}
