package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// keepMounts rebuilds the plan using the project's deployed state, so that an existing bind mount is not replaced by an uploaded copy of
// the files. It must be called directly after the first readJobs, because it discards other changes to the plan.
func (pf *projectFiles) keepMounts(ctx context.Context, c console.Client) error {
	deployed, err := pf.readDeployed(ctx, c)
	if err != nil {
		return err
	}
	if len(deployed.Jobs)+len(deployed.Data) == 0 {
		return nil
	}

	oldPlan := pf.plan.Plan
	if err := pf.makePlanFor(deployed); err != nil {
		return err
	}
	for i := range pf.plan.Services {
		s := &pf.plan.Services[i]
		s.Job.Update.Canary = oldPlan.Services[i].Job.Update.Canary // from --canary
		pf.plan.chooseImage(s)
	}

	// Report only the findings that were not already printed for the first plan.
	pf.plan.Findings = slices.DeleteFunc(pf.plan.Findings, func(f compose.Finding) bool {
		return slices.ContainsFunc(oldPlan.Findings, func(o compose.Finding) bool { return o.Key == f.Key && o.Text == f.Text })
	})
	return pf.reportFindings("deployed")
}

// readDeployed collects the cluster state that affects the project's mounts: the stored jobs, whether they use the current directory as
// their node directory, and the files in which services have stored data.
func (pf *projectFiles) readDeployed(ctx context.Context, c console.Client) (compose.Deployed, error) {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()

	deployed := compose.Deployed{Jobs: map[string]api.Job{}, Data: map[string]string{}, OneOff: pf.source.OneOff}
	hadNodeDir := false
	for name, job := range pf.plan.stored {
		if !IsOneOff(job) {
			deployed.Jobs[name] = job
		}
		hadNodeDir = hadNodeDir || job.Labels[labelNodeDir] != ""
	}

	if hadNodeDir && !pf.plan.hasNodeDir() {
		if err := pf.site.findSelf(ctx, c); err != nil {
			return deployed, err
		}
		pf.plan.keepNodeDir()
		deployed.InNodeDir = pf.plan.hasNodeDir()
	}

	services := pf.plan.allServices
	if services == nil {
		services = pf.plan.Services
	}
	for _, s := range services {
		files, err := pf.formerData(ctx, c, s)
		if err != nil {
			return deployed, fmt.Errorf("cannot determine which files %s has written to: %w", s.Name, err)
		}
		for _, file := range files {
			deployed.Data[file] = s.Job.Name
		}
	}
	return deployed, nil
}

// formerData returns the files that the plan would upload as writable copies for the service, although a job of the same name has stored
// data in them.
//
// The cluster remembers such files for weeks after the job is removed. To find them, formerData does a dry run of a probe job that
// bind-mounts the files.
func (pf *projectFiles) formerData(ctx context.Context, c console.Client, s compose.Service) (files []string, err error) {
	old, exists := pf.plan.stored[s.Job.Name]
	probe := api.NewJob()
	probe.Name, probe.Image, probe.Labels = s.Job.Name, s.Job.Image, s.Job.Labels
	probe.Pull = "never"
	for _, file := range s.Copies {
		if !file.ReadOnly && pathAt(old, file.Target()) != file.Path {
			probe.Volumes = append(probe.Volumes, api.Volume{Type: "bind", Source: file.Path, Target: file.Target()})
		}
	}
	if len(probe.Volumes) == 0 || s.StepOf != "" || s.Job.Type == api.GlobalJob {
		return nil, nil
	}

	planned, err := c.Plan(ctx, probe, !exists, api.WriteOptions{KeepDigest: true})

	// A rejected probe is not an error. For example, a token that may not mount host paths must still be able to deploy copies.
	if _, refused := errors.AsType[*api.Error](err); refused {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	for _, data := range planned.Plan.Data {
		isKnown := data.Effect == api.DataKept || data.Effect == api.DataAwaited
		if isKnown && slices.Contains(probe.Data(), data.Source) {
			files = append(files, data.Source)
		}
	}
	return files, nil
}

// nameAnonymous assigns the plan's anonymous volumes their names in the cluster.
func (pf *projectFiles) nameAnonymous(ctx context.Context, c console.Client) error {
	if !pf.project.HasAnonymous() {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	volumes, err := readVolumes(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot list volumes: %w", err)
	}

	oneOff := ""
	if pf.source.OneOff {
		oneOff = pf.source.Services[0]
	}
	pf.project.NameAnonymous(&pf.plan.Plan, compose.Stored{Jobs: pf.plan.stored, Volumes: volumes}, oneOff)
	return nil
}
