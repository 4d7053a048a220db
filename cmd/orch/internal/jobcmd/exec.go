package jobcmd

import (
	"context"
	"fmt"
	"os"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

type execCommand struct {
	env       *cli.Env
	exec      api.Exec
	variables []string
	envFiles  []string
	noTTY     bool
	index     int
}

// NewExecCommand returns the command orch exec.
func NewExecCommand(env *cli.Env) *cobra.Command {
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
	f.BoolVarP(&e.exec.Stdin, "interactive", "i", false, "pass on what can be read from stdin")
	f.BoolVarP(&e.exec.TTY, "tty", "t", false, "give the command a terminal")
	f.BoolVarP(&e.noTTY, "no-tty", "T", false, "no terminal, even with -t; pass on stdin, as -i does")
	f.BoolVarP(&e.exec.Detach, "detach", "d", false, "start the command, and do not wait for it")
	f.IntVar(&e.index, "index", 0, "run in the job's task number `N`, counted from 1: --index 2 of web is web.1")
	f.StringArrayVarP(&e.variables, "env", "e", nil, "set a variable: `KEY=VALUE`, or KEY to pass one on")
	f.StringArrayVar(&e.envFiles, "env-file", nil, "read variables from `FILE`, one K=V a line")
	f.StringVarP(&e.exec.User, "user", "u", "", "run the command as `USER[:GROUP]` of the container")
	f.StringVarP(&e.exec.Workdir, "workdir", "w", "", "run the command in the directory `PATH`")
	f.BoolVar(&e.exec.Privileged, "privileged", false,
		"give the command all rights (the node must allow it: orch start --allow privileged)")
	cli.AliasFlags(cmd, map[string]string{"no-TTY": "no-tty"})
	return cmd
}

func (e *execCommand) run(cmd *cobra.Command, args []string) error {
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
	e.exec.Command = args[1:]
	if err := e.readVariables(); err != nil {
		return err
	}
	e.settleStreams(cmd)
	if err := e.exec.Validate(); err != nil {
		return err
	}
	return cli.WithClient(e.env, cmd, func(ctx context.Context, c cli.Client) error {
		task, err := cli.TaskToEnter(ctx, e.env, c, name, e.index)
		if err != nil {
			return fmt.Errorf("cannot run the command in %s: %w", name, err)
		}
		if !e.exec.Stdin && !e.exec.Detach {
			defer warnOfUnreadInput(e.env, cmd)
		}
		return e.inTask(ctx, c, task)
	})
}

// readVariables sets the variables of the command: those of --env-file, and over them those of -e.
func (e *execCommand) readVariables() error {
	variables, warnings, err := jobspec.ReadEnvFiles(e.envFiles, e.env.LookupEnv)
	if err != nil {
		return err
	}
	warn(e.env, warnings)
	for _, one := range e.variables {
		if err := jobspec.SetVariable(variables, one, e.env.LookupEnv); err != nil {
			return exit.Usagef("-e %s", err)
		}
	}
	e.exec.Env = variables
	return nil
}

// settleStreams applies -T and -d to what -i and -t have asked for. Only docker compose has -T, and there stdin is passed on by default.
func (e *execCommand) settleStreams(cmd *cobra.Command) {
	if e.noTTY && !cmd.Flags().Changed("interactive") {
		e.exec.Stdin = true
	}
	if e.noTTY || e.exec.Detach {
		e.exec.TTY = false
	}
	if e.exec.Detach {
		e.exec.Stdin = false
	}
}

// inTask runs the command in the named task, connected to this process's standard streams. If the command exits with a code other
// than 0, it returns that code as an [exit.Status].
func (e *execCommand) inTask(ctx context.Context, c cli.Client, name string) error {
	restore, err := e.useTerminal()
	if err != nil {
		return err
	}
	defer restore()
	ctx, control, done := e.forwardSignals(ctx)
	defer done()
	end, err := c.Exec(ctx, name, e.exec, api.ExecClient{Stdin: e.env.Stdin, Stdout: e.env.Stdout, Stderr: e.env.RawStderr(), Control: control})
	restore()
	if e.exec.Detach && api.CodeOf(err) == api.UnknownField {
		err = api.Errorf(api.NewerRelease, "the node runs an earlier release of orch, which cannot detach a command").
			WithHint("leave out -d, or upgrade that node")
	}
	switch {
	case err != nil:
		return fmt.Errorf("cannot run the command in %s: %w", name, err)
	case end.Reason != "":
		fmt.Fprintf(e.env.Stderr, "error: %s\n", output.Clean(end.Reason))
	}
	if end.ExitCode != 0 {
		return exit.Status(end.ExitCode)
	}
	return nil
}

// useTerminal sets the size of the command's terminal if -t is given. With -i as well, it puts the user's terminal into raw mode, so
// that every key, Ctrl-C included, goes to the command until restore is called. Restore may be called more than once.
func (e *execCommand) useTerminal() (restore func(), err error) {
	restore = func() {}
	if !e.exec.TTY {
		return restore, nil
	}
	e.exec.Rows, e.exec.Cols = e.size()
	if !e.exec.Stdin {
		return restore, nil
	}
	stdin, ok := e.env.Stdin.(*os.File)
	if !ok || !e.env.IsTerminal(stdin) {
		return nil, exit.Usagef("-t with -i needs a terminal, and stdin is none: leave out -t")
	}
	before, err := term.MakeRaw(int(stdin.Fd()))
	if err != nil {
		return nil, fmt.Errorf("use the terminal: %w", err)
	}
	return func() { _ = term.Restore(int(stdin.Fd()), before) }, nil
}

// size returns the size of the user's terminal, or zeros if there is none.
func (e *execCommand) size() (rows, cols int) {
	for _, stream := range []any{e.env.Stdout, e.env.Stdin} {
		if f, ok := stream.(*os.File); ok && e.env.IsTerminal(f) {
			if cols, rows, err := term.GetSize(int(f.Fd())); err == nil {
				return rows, cols
			}
		}
	}
	return 0, 0
}

// forwardSignals returns a channel with the SIGINT, SIGTERM and terminal resizes of this process, to be sent to the remote command.
// The returned context survives the first SIGINT or SIGTERM and ends with the second. The caller calls done when the command has
// ended.
func (e *execCommand) forwardSignals(ctx context.Context) (_ context.Context, control <-chan api.ExecControl, done func()) {
	if e.env.Notify == nil {
		return ctx, make(chan api.ExecControl), func() {}
	}
	first := ctx
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // the first signal cancels the original context
	signals, to := make(chan os.Signal, 8), make(chan api.ExecControl)
	stop := e.env.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGWINCH)
	if first.Err() != nil { // there was a signal before this could pass it on
		cancel()
	}
	names := map[os.Signal]string{os.Interrupt: "INT", syscall.SIGTERM: "TERM"}
	go func() {
		asked := false
		for {
			var c api.ExecControl
			select {
			case <-ctx.Done():
				return
			case s := <-signals:
				c.Signal = names[s]
				if c.Signal == "" {
					c.Rows, c.Cols = e.size()
				} else if asked {
					cancel()
				}
				asked = asked || c.Signal != ""
			}
			select {
			case to <- c:
			case <-ctx.Done():
			}
		}
	}()
	return ctx, to, func() {
		stop()
		cancel()
	}
}
