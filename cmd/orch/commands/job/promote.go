package job

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
)

type promoteCommand struct {
	changeFlags
	project string
}

// NewPromoteCommand returns the command orch promote.
func NewPromoteCommand(env *console.Env) *cobra.Command {
	p := &promoteCommand{env: env, timeout: jobspec.Seconds(10 * time.Minute)}
	cmd := &cobra.Command{
		Use:   "promote JOB...",
		Short: "Roll out the canary version to all tasks",
		Long: `Continue an update that is paused at the canary, and wait until all tasks are replaced.

If a new task fails, the job rolls back to the version before the canary, and the exit code
is 6. The command fails if the job or project has no canaries, for example after a rollback.

With -p, wait for any running deploy of the project, then promote its services in
depends_on order.`,
		Example: `  orch update web --image shop:1.8 --canary 1 && orch promote web
  orch promote -p shop`,
		RunE: p.run,
	}
	cli.ProjectFlag(env, cmd, &p.project)
	return p.register(cmd)
}

func (p *promoteCommand) run(cmd *cobra.Command, names []string) error {
	names = cli.ResolveServices(p.env, cmd, names)
	if p.project == "" {
		if err := cli.JobNames(cmd, names); err != nil {
			return err
		}
	}
	if err := p.checkFormat(cmd); err != nil {
		return err
	}

	if p.project == "" {
		return p.changer(cmd).Promote(cmd.Context(), names)
	}
	return p.changer(cmd).PromoteProject(cmd.Context(), p.project, names)
}
