package jobcmd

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
		Long: `Run a command in a running task, on whichever node that runs. For a job, that is the first
of its tasks that runs, or the one that --index names. Without -i or -T the command gets no
input, and a warning says so if there was any.

The exit code is that of the command. It is 125 if orch fails, 126 if the command cannot
be run, and 127 if it is not found.

Ctrl-C, or a SIGTERM, goes to the command; a second one ends orch exec. When orch exec
ends, so does the command. In a container that needs an agent that runs as root on the
machine of the Docker engine. Otherwise the engine leaves the command running.
With -d the command runs on until it or its task ends; its output and exit code are dropped.

A plain process (driver process) has no users and rights of its own, so --user and
--privileged are for containers.`,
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
	f.BoolVarP(&e.request.Process.Stdin, "interactive", "i", false, "pass on what can be read from stdin")
	f.BoolVarP(&e.request.Process.TTY, "tty", "t", false, "give the command a terminal")
	f.BoolVarP(&e.noTTY, "no-tty", "T", false, "no terminal, even with -t; pass on stdin, as -i does")
	f.BoolVarP(&e.request.Process.Detach, "detach", "d", false, "start the command, and do not wait for it")
	f.IntVar(&e.request.Index, "index", 0, "run in the job's task number `N`, counted from 1: --index 2 of web is web.1")
	f.StringArrayVarP(&e.request.Variables, "env", "e", nil, "set a variable: `KEY=VALUE`, or KEY to pass one on")
	f.StringArrayVar(&e.request.EnvFiles, "env-file", nil, "read variables from `FILE`, one K=V a line")
	f.StringVarP(&e.request.Process.User, "user", "u", "", "run the command as `USER[:GROUP]` of the container")
	f.StringVarP(&e.request.Process.Workdir, "workdir", "w", "", "run the command in the directory `PATH`")
	f.BoolVar(&e.request.Process.Privileged, "privileged", false,
		"give the command all rights (the node must allow it: orch start --allow privileged)")
	cli.AliasFlags(cmd, map[string]string{"no-TTY": "no-tty"})
	return cmd
}

func (e *execCommand) run(cmd *cobra.Command, args []string) error {
	args = cli.ResolveFirstService(e.env, cmd, args)
	if len(args) > 1 && args[1] == "--" { // as with kubectl
		args = append(args[:1:1], args[2:]...)
	}
	if len(args) < 2 {
		return exit.Usagef("a task or a command is missing: %s", cmd.UseLine())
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
