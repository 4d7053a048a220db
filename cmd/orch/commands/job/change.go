package job

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// changeFlags are the flags of the commands that change jobs and then wait for their tasks, such as stop, scale and update.
type changeFlags struct {
	env         *console.Env
	format      cli.FormatFlags
	detach      bool
	timeout     jobspec.Seconds
	preview     preview.Flags // zero unless the command registers them
	stopTimeout *api.Duration // nil unless -t is given
}

// register adds the flags for output and waiting to cmd, and returns it.
func (ch *changeFlags) register(cmd *cobra.Command) *cobra.Command {
	ch.timeout = cmp.Or(ch.timeout, jobspec.Seconds(jobops.DefaultTimeout))
	ch.format.Register(cmd, "name")
	cmd.Flags().BoolVarP(&ch.detach, "detach", "d", false, "do not wait for the tasks")
	cmd.Flags().Var(&ch.timeout, "timeout", "how long to wait for each job; 0 means no timeout")
	return cmd
}

// registerPreview adds --dry-run and --without-data to cmd.
func (ch *changeFlags) registerPreview(cmd *cobra.Command) {
	cli.DryRunFlag(cmd, &ch.preview.DryRun)
	cli.WithoutDataFlag(cmd, &ch.preview.WithoutData)
}

// withStopTimeout adds the flag -t of docker stop and docker restart to cmd, and returns it.
func (ch *changeFlags) withStopTimeout(cmd *cobra.Command) *cobra.Command {
	usage := "kill tasks that have not exited after this `TIME`; overrides the job's stop timeout (alias: --time)"
	cmd.Flags().FuncP("stop-timeout", "t", usage, func(value string) error {
		var t jobspec.Seconds
		if err := t.Set(value); err != nil {
			return err
		}
		ch.stopTimeout = new(api.Duration(t))
		return api.WriteOptions{StopTimeout: ch.stopTimeout}.Validate()
	})
	cli.AliasFlags(cmd, map[string]string{"time": "stop-timeout"})
	return cmd
}

// checkFormat checks and completes the flags for output. It has to precede a changer that prints jobs.
func (ch *changeFlags) checkFormat(cmd *cobra.Command) error {
	return cli.CheckFormat[api.Job](&ch.format, ch.env, cmd)
}

// changer returns the changer that the flags describe.
func (ch *changeFlags) changer(cmd *cobra.Command) jobops.Changer {
	return jobops.Changer{
		Session: cli.NewSession(ch.env, cmd), Results: ch.format.Destination(ch.env, cmd),
		Detach: ch.detach, Timeout: cli.Timeout(cmd, time.Duration(ch.timeout)),
		Preview: ch.preview, StopTimeout: ch.stopTimeout,
	}
}
