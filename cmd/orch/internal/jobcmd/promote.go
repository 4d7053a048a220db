package jobcmd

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
	p := &promoteCommand{changeFlags: changeFlags{env: env, timeout: jobspec.Seconds(10 * time.Minute)}}
	cmd := &cobra.Command{
		Use:   "promote JOB...",
		Short: "Give all tasks the version that the canaries run",
		Long: `Go on with an update that waits at its canaries, and wait until all tasks are replaced.

If a new task fails, the job goes back to the version before the canaries, and promote ends
with exit code 6. A job or project without canaries is an error: they may have been rolled back.

With -p, promote waits for a deploy of the project that still runs, and then follows the
order of depends_on.`,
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
