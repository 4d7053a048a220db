package deploy

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

// checkData says what the deployment would do to data, and fails if a service would start on other data than its newest.
func (d *command) checkData(ctx context.Context, c cli.Client) error {
	var writes []preview.Write
	for _, s := range d.plan.Services {
		if len(s.Adopts) > 0 { // the cluster does not know yet that these volumes will be here
			s.Job.Constraints = append(slices.Clip(s.Job.Constraints), placement.OnNode(d.host.ID))
		}
		writes = append(writes, preview.Write{Job: s.Job, Old: d.jobs[s.Job.Name], NamesCopies: s.NamesCopies})
	}
	err := preview.Check(ctx, d.env, c, preview.Flags{DryRun: d.dryRun, WithoutData: d.withoutData}, writes...)
	if err == nil && !d.withoutData && !d.remote && d.host.ID == d.self.ID {
		err = d.checkStandIns()
	}
	if err != nil {
		return fmt.Errorf("cannot deploy %s: %w", d.plan.Project, err)
	}
	return nil
}

// checkStandIns fails if a service would begin to use a directory of this machine that only stands in for a replica. The cluster
// cannot know that if the project has got another path and another name.
func (d *command) checkStandIns() error {
	for _, s := range d.plan.Services {
		var dirs []string
		if _, exists := d.jobs[s.Job.Name]; !exists {
			dirs = s.Job.Data()
		}
		for _, v := range s.Adopts {
			dirs = append(dirs, v.Directory())
		}
		if i := slices.IndexFunc(dirs, isStandIn); i >= 0 {
			return preview.OtherData(fmt.Sprintf("%s would start with an empty %s: this machine has only a copy of it", s.Name, dirs[i]),
				"deploy the project from the path that it had, with x-orch-copies below the service")
		}
	}
	return nil
}

// isStandIn reports whether dir is empty, and a replica lies beside it.
func isStandIn(dir string) bool {
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		return false
	}
	parent := paths.Parent{Data: filepath.Base(dir)}
	_, err := os.Lstat(filepath.Join(filepath.Dir(dir), parent.Sibling(paths.ReplicaDir)))
	return err == nil
}
