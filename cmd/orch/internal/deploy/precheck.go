package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
)

// checkWrites fails if the file changes the driver or the options of a volume that exists, has a port that the cluster does not give, or
// asks for more than the token may. Otherwise some services would have changed before the first one is refused.
func (d *command) checkWrites(ctx context.Context, c cli.Client) error {
	special := func(v api.Volume) bool { return v.Named() && (v.Driver != "" || len(v.Options) > 0) }
	limited := notAdmin(ctx, c)
	for _, s := range d.plan.Services {
		old := d.jobs[s.Job.Name]
		gains := slices.ContainsFunc(s.Job.Ports, func(p api.Port) bool { return p.Ingress() && !old.HasIngress(p.Published) })
		if !limited && !gains && !slices.ContainsFunc(slices.Concat(s.Job.Volumes, old.Volumes), special) {
			continue
		}
		if err := d.checkWrite(ctx, c, s.Job); err != nil {
			return fmt.Errorf("cannot deploy %s, and nothing was changed: %w", s.Job.Name, err)
		}
	}
	return nil
}

func (d *command) checkWrite(ctx context.Context, c cli.Client, job api.Job) error {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	if _, err := d.ports.plan(ctx, c, job, d.options(job)); slices.Contains([]api.Code{api.VolumeDiffers, api.PortTaken, api.Forbidden}, api.CodeOf(err)) {
		return err
	}
	return nil // what else is wrong is said when the job is written
}

// notAdmin reports whether the token of c may do less than an admin.
func notAdmin(ctx context.Context, c cli.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	_, err := c.Tokens(ctx) // only admins may list them
	return api.CodeOf(err) == api.Forbidden
}
