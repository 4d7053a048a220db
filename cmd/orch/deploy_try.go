package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// try fails if the file changes the driver or the options of a volume that exists, or has a port that the cluster does not give.
// Otherwise some services would have changed before the first one is refused.
func (d *deployCommand) try(ctx context.Context, c client) error {
	special := func(v api.Volume) bool { return v.Named() && (v.Driver != "" || len(v.Options) > 0) }
	for _, s := range d.plan.Services {
		old := d.jobs[s.Job.Name]
		gains := slices.ContainsFunc(s.Job.Ports, func(p api.Port) bool { return p.Ingress() && !old.HasIngress(p.Published) })
		if !gains && !slices.ContainsFunc(slices.Concat(s.Job.Volumes, old.Volumes), special) {
			continue
		}
		if err := d.tryJob(ctx, c, s.Job); err != nil {
			return fmt.Errorf("cannot deploy %s, and nothing was changed: %w", s.Job.Name, err)
		}
	}
	return nil
}

func (d *deployCommand) tryJob(ctx context.Context, c client, job api.Job) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if _, err := d.ports.plan(ctx, c, job, d.options(job)); api.CodeOf(err) == api.VolumeDiffers || api.CodeOf(err) == api.PortTaken {
		return err
	}
	return nil // what else is wrong is said when the job is written
}
