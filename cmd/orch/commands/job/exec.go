package job

import (
	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
)

type execCommand struct {
	env     *console.Env
	request jobops.Exec
	noTTY   bool
}

// NewExecCommand returns the command orch exec.
func NewExecCommand(env *console.Env) *cobra.Command {
	e := &execCommand{env: env}
	cmd := &cobra.Command{
		Use:   "exec [flags] JOB|TASK CMD [ARG...]",
		Short: "Run a command in a running task",
		Long: `Run a command in a running task on any node. For a job, the first running task is used, unless
--index selects another. Stdin is attached only with -i or -T; unread input causes a warning.

Returns the exit code of the command, or 125 if orch fails, 126 if the command cannot
be run, and 127 if it is not found.

Ctrl-C and SIGTERM are forwarded to the command; a second signal terminates orch exec. The command
is stopped when orch exec exits. For containers, this requires the agent to run as root on the
Docker host; otherwise the command keeps running.
With -d, the command runs until it exits or its task stops. Its output and exit code are discarded.

--user and --privileged apply only to containers, not to the process driver.`,
		Example: `  orch exec -it web.0 sh
  orch exec db pg_dump shop > shop.sql
  orch exec -i db psql shop < shop.sql`,
		RunE: e.run,
	}
	names := cli.CompleteNames(env, cli.TaskName, cli.JobName)
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 { // the files of the task are elsewhere
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return names(cmd, args, typed)
	}
	f := cmd.Flags()
	f.SetInterspersed(false)
	f.BoolVarP(&e.request.Process.Stdin, "interactive", "i", false, "attach stdin")
	f.BoolVarP(&e.request.Process.TTY, "tty", "t", false, "allocate a terminal")
	f.BoolVarP(&e.noTTY, "no-tty", "T", false, "do not allocate a terminal, even with -t; implies -i")
	f.BoolVarP(&e.request.Process.Detach, "detach", "d", false, "run the command in the background")
	f.IntVar(&e.request.Index, "index", 0, "use task number `N` of the job, starting at 1: --index 2 of web is web.1")
	f.StringArrayVarP(&e.request.Variables, "env", "e", nil, "set a variable: `KEY=VALUE`, or KEY to use its local value")
	f.StringArrayVar(&e.request.EnvFiles, "env-file", nil, "read variables from `FILE`, one K=V per line")
	f.StringVarP(&e.request.Process.User, "user", "u", "", "run the command as `USER[:GROUP]` of the container")
	f.StringVarP(&e.request.Process.Workdir, "workdir", "w", "", "run the command in the directory `PATH`")
	f.BoolVar(&e.request.Process.Privileged, "privileged", false,
		"give the command extended privileges (requires orch start --allow privileged)")
	cli.AliasFlags(cmd, map[string]string{"no-TTY": "no-tty"})
	return cmd
}

func (e *execCommand) run(cmd *cobra.Command, args []string) error {
	args = cli.ResolveFirstService(e.env, cmd, args)
	if len(args) > 1 && args[1] == "--" { // as with kubectl
		args = append(args[:1:1], args[2:]...)
	}
	if len(args) < 2 {
		return exit.Usagef("missing task or command; usage: %s", cmd.UseLine())
	}
	name, err := cli.TaskOrJob(e.env, cmd, args[0])
	if err != nil {
		return err
	}

	e.request.Target = name
	e.request.Process.Command = args[1:]
	e.request.StdinChosen = cmd.Flags().Changed("interactive")
	e.settleStreams()
	return e.request.Run(cmd.Context(), cli.NewSession(e.env, cmd))
}

// settleStreams applies -T and -d to what -i and -t have asked for. Only docker compose has -T, and there stdin is passed on by default.
func (e *execCommand) settleStreams() {
	if e.noTTY && !e.request.StdinChosen {
		e.request.Process.Stdin = true
	}
	if e.noTTY || e.request.Process.Detach {
		e.request.Process.TTY = false
	}
	if e.request.Process.Detach {
		e.request.Process.Stdin = false
	}
}
