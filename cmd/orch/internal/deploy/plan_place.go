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

// A placer constrains the services that need a certain node, or the same one as others.
type placer struct {
	plan   *plan
	opts   *Options
	site   *site
	env    *console.Env
	engine engine
	report output.Reporter

	needs []string // what the host has to allow (orch start --allow) for the services placed on it
}

// placeLocal constrains to the host of the project the services that mount one of its paths, or share a network namespace with one that
// does, and tells the user. It records in pc.needs what the node has to allow for them. It fails for such a service if no host is named,
// and this machine is not a node.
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
	ownEngine := !pc.site.remote && slices.Contains(pc.site.self.Drivers, "docker")
	if err := pc.findVolumes(ctx, c, ownEngine && pc.isHost(pc.site.self)); err != nil {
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
		why := cmp.Or(s.Here(), pc.localByNetwork(s))
		if why == "" {
			pc.noteAdoption(s)
			continue
		}

		if !pc.plan.hasNodeDir() {
			pc.plan.MountLive(s)
		}

		pc.needs = append(pc.needs, s.Job.Access().Needs()...)
		s.Job.Constraints = append(s.Job.Constraints, placement.OnNode(pc.site.host.ID))
		if err := pc.notePlace(ctx, c, s, why); err != nil {
			return err
		}
	}
	return nil
}

// notePlace tells the user on which node s runs, which is constrained to the host of the project for that reason. It fails if a node
// directory names another node than the one to which its data tie the stored job.
func (pc *placer) notePlace(ctx context.Context, c console.Client, s *compose.Service, why string) error {
	home, name, err := pc.plan.dataNode(ctx, c, s)
	elsewhere := home != "" && home != pc.site.host.ID
	_, exists := pc.plan.stored[s.Job.Name]
	switch {
	case err != nil:
		return fmt.Errorf("cannot determine which node has the data of %s: %w", s.Name, err)
	case elsewhere && pc.plan.hasNodeDir() && !exists:
		pc.report.Warnf("%s starts on %s, where its data is, instead of %s: %s. Specify %[2]s in later deploys; "+
			"to move the service to %[3]s, see: orch move --help", s.Name, name, pc.site.host.Name, why)
	case elsewhere && pc.plan.hasNodeDir(): // the task would stay with its data, while the user expects the files of the named node
		return api.Errorf(api.VolumeDiffers, "cannot deploy %s: %s has its data on %s, not on %s. Nothing was changed",
			pc.plan.Project, s.Name, name, pc.site.host.Name).
			WithHint("to keep using that data, add --node-directory %s:%s. To use the files on %s instead, deploy again after running: "+
				"orch stop %s && orch move %[4]s.0 %[3]s",
				name, pc.plan.NodeDir.Dir, pc.site.host.Name, s.Job.Name)
	case elsewhere:
		pc.report.Notef("%s has its data on %s, not on this host: %s", s.Name, name, why)
	case pc.shouldReportPin(*s, pc.site.host.ID):
		pc.report.Notef("%s runs only on %s: %s", s.Name, pc.site.host.Name, why)
	}
	return nil
}

// shouldReportPin reports whether the user is to be told that s runs only on that node: once, and in each dry run.
func (pc *placer) shouldReportPin(s compose.Service, node api.NodeID) bool {
	return pc.opts.DryRun || !slices.Contains(pc.plan.storedService(s).Constraints, placement.OnNode(node))
}

// dataNode returns the node that has the directories which s shares with its stored or removed job, or "". A task that was moved with its
// directory stays there, whatever its constraints say.
func (p *plan) dataNode(ctx context.Context, c console.Client, s *compose.Service) (home api.NodeID, name string, err error) {
	kept := func(v api.Volume) bool { return slices.Contains(s.Job.Data(), pathOf(v)) }
	old, exists := p.stored[s.Job.Name]
	if !exists {
		home, name = formerDataNode(ctx, c, s.Job)
		return home, name, nil
	}

	if old.Type == api.GlobalJob || !slices.ContainsFunc(old.Volumes, kept) {
		return "", "", nil
	}

	t, err := c.Task(ctx, api.TaskID{Job: old.Name}.Slot())
	if err != nil && api.CodeOf(err) != api.TaskNotFound {
		return "", "", err
	}

	if t.Home == "" || t.Node == t.Home {
		return t.Home, t.NodeName, nil
	}

	n, _ := c.Node(ctx, string(t.Home)) // the id will do for one that is gone
	return t.Home, cmp.Or(n.Name, t.Home.Short()), nil
}

// formerDataNode returns the node to which the directories of a removed job of its name still tie the new job, or "".
func formerDataNode(ctx context.Context, c console.Client, job api.Job) (home api.NodeID, name string) {
	if job.Type == api.GlobalJob || len(job.Data()) == 0 {
		return "", ""
	}
	job.Secrets, job.Ports, job.Domains = nil, nil, nil // the deploy may have yet to make them, or to take them from another job
	planned, err := c.Plan(ctx, job, true, api.WriteOptions{KeepDigest: true})
	isKept := func(d api.PlanData) bool { return d.Effect == api.DataKept && slices.Contains(job.Data(), d.Source) }
	if err != nil || len(planned.Plan.Slots) == 0 || !slices.ContainsFunc(planned.Plan.Data, isKept) { // a later check reports the error
		return "", ""
	}
	return planned.Plan.Slots[0].Node, planned.Plan.Slots[0].NodeName
}
