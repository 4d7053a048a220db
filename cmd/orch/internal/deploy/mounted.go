package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
)

// keepMounts makes d.plan again with what the cluster knows about the project, so that no mount becomes a copy. It has to follow the first
// readJobs directly, since it drops other changes to the plan.
func (d *command) keepMounts(ctx context.Context, c cli.Client) error {
	deployed, err := d.readDeployed(ctx, c)
	if err != nil {
		return err
	}
	if len(deployed.Jobs)+len(deployed.Data) == 0 {
		return nil
	}

	before := d.plan
	if err := d.makePlanFor(deployed); err != nil {
		return err
	}
	for i := range d.plan.Services {
		s := &d.plan.Services[i]
		s.Job.Update.Canary = before.Services[i].Job.Update.Canary // from --canary
		d.chooseImage(s)
	}

	d.plan.Findings = slices.DeleteFunc(d.plan.Findings, func(f compose.Finding) bool {
		return slices.ContainsFunc(before.Findings, func(o compose.Finding) bool { return o.Key == f.Key && o.Text == f.Text })
	})
	return d.reportFindings("deployed")
}

// keepMountOrder is the step for [compose.Plan.KeepMountOrder]. It follows the last step that adds mounts.
func (d *command) keepMountOrder(context.Context, cli.Client) error {
	d.plan.KeepMountOrder(d.jobs)
	return nil
}

// readDeployed returns what the cluster knows about the mounts of the project.
func (d *command) readDeployed(ctx context.Context, c cli.Client) (compose.Deployed, error) {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()

	deployed := compose.Deployed{Jobs: map[string]api.Job{}, Data: map[string]string{}, OneOff: d.source.OneOff}
	hadNodeDir := false
	for name, job := range d.jobs {
		if !IsOneOff(job) {
			deployed.Jobs[name] = job
		}
		hadNodeDir = hadNodeDir || job.Labels[labelNodeDir] != ""
	}

	if hadNodeDir && !d.hasNodeDir() {
		if err := d.findSelf(ctx, c); err != nil {
			return deployed, err
		}
		d.keepNodeDir()
		deployed.InNodeDir = d.hasNodeDir()
	}

	services := d.allServices
	if services == nil {
		services = d.plan.Services
	}
	for _, s := range services {
		files, err := d.formerData(ctx, c, s)
		if err != nil {
			return deployed, fmt.Errorf("cannot find out which files %s has written to: %w", s.Name, err)
		}
		for _, file := range files {
			deployed.Data[file] = s.Job.Name
		}
	}
	return deployed, nil
}

// formerData returns the files of which s would get a writable copy, although a job of its name has kept data in them. The cluster
// remembers that for weeks after the job is removed, and reports it in the dry run of a job that mounts these files.
func (d *command) formerData(ctx context.Context, c cli.Client, s compose.Service) (files []string, err error) {
	old, exists := d.jobs[s.Job.Name]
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
	if _, refused := errors.AsType[*api.Error](err); refused { // as for a token that may mount nothing, which must still deploy copies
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
