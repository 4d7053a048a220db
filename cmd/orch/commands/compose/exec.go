package compose

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/taskcopy"
)

// program has the flags that exec and run have in common.
type program struct {
	detach, stdin, noTTY bool
	variables            []string
	user, workdir        string
}

func (pr *program) register(f *pflag.FlagSet) {
	f.SetInterspersed(false)
	f.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(strings.Replace(name, "no-TTY", "no-tty", 1)) // releases of docker compose differ
	})
	f.BoolVarP(&pr.detach, "detach", "d", false, "run the command in the background")
	f.BoolVarP(&pr.stdin, "interactive", "i", true, "attach stdin")
	f.BoolVarP(&pr.noTTY, "no-tty", "T", false, "do not allocate a terminal (default: allocate one if stdin and stdout are terminals)")
	f.StringArrayVarP(&pr.variables, "env", "e", nil, "set a variable: `KEY=VALUE`, or KEY to read it from the environment")
	f.StringVarP(&pr.user, "user", "u", "", "run the command as `USER[:GROUP]` of the container")
	f.StringVarP(&pr.workdir, "workdir", "w", "", "run the command in the directory `PATH`")
	cosmetic(f, "tty,t")
}

// streams says what a program gets of the user's streams.
type streams struct{ detach, stdin, tty bool }

// streams returns what pr gets. Terminal says whether the user has one.
func (pr *program) streams(terminal bool) streams {
	if pr.detach {
		return streams{detach: true}
	}
	return streams{stdin: pr.stdin, tty: terminal && !pr.noTTY}
}

// withStreams returns l with the flags of orch exec and orch run for s.
func (l line) withStreams(s streams) line {
	if s.detach {
		return l.with("--detach")
	}
	return l.flag("interactive", s.stdin).with("--tty=" + strconv.FormatBool(s.tty))
}

func (s *session) hasTerminal() bool {
	return s.env.IsTerminal(s.env.Stdin) && s.env.IsTerminal(s.env.Stdout)
}

// commandOf returns the words after the service, without a leading "--".
func commandOf(args []string) []string {
	if len(args) > 1 && args[1] == "--" {
		return args[2:]
	}
	return args[1:]
}

func indexFlag(cmd *cobra.Command, index *int) {
	cmd.Flags().IntVar(index, "index", 0, "use task `N` of the service, counting from 1")
}

// exec has the flags of orch compose exec.
type exec struct {
	program
	privileged bool
	index      int
}

func newExecCommand(s *session) *cobra.Command {
	e := &exec{}
	cmd := &cobra.Command{
		Use:   "exec [flags] SERVICE CMD [ARG...]",
		Short: "Run a command in a running service",
		Long: `Run a command in the first running task of a service, like orch exec, but with stdin and a terminal
by default. Returns the command's exit code, or 125 if orch fails.`,
		Example: "  orch compose exec web sh\n  orch compose exec -T db psql shop < shop.sql",
	}
	e.register(cmd.Flags())
	cmd.Flags().BoolVar(&e.privileged, "privileged", false, "run the command with extended privileges (the node must allow it)")
	indexFlag(cmd, &e.index)
	return s.command(cmd, func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 || len(commandOf(args)) == 0 {
			return exit.Usagef("a service and a command are required: %s", cmd.UseLine())
		}
		p, err := s.readOwn(cmd, args[:1])
		if err != nil {
			return err
		}
		next, err := e.translate(p, args[0], commandOf(args), s.hasTerminal())
		if err != nil {
			return err
		}
		return s.change(cmd.Context(), cmd, next)
	})
}

func (e *exec) translate(p *project, service string, command []string, terminal bool) (step, error) {
	job, err := p.deployed(service)
	s := e.streams(terminal)
	process := api.Exec{
		Command: command, Detach: s.detach, Stdin: s.stdin, TTY: s.tty, User: e.user, Workdir: e.workdir, Privileged: e.privileged,
	}
	return execStep{Target: job.Name, Index: e.index, Process: process, Variables: nonEmpty(e.variables)}, err
}

// An execStep is orch exec.
type execStep jobops.Exec

func (s execStep) run(ctx context.Context, in invocation) error {
	return jobops.Exec(s).Run(ctx, in.session)
}

func (s execStep) commandLine() line {
	p := s.Process
	return line{"exec"}.withStreams(streams{detach: p.Detach, stdin: p.Stdin, tty: p.TTY}).
		value("env", s.Variables...).value("user", p.User).value("workdir", p.Workdir).flag("privileged", p.Privileged).
		withIndex(s.Index).with(s.Target, "--").with(p.Command...)
}

// cp has the flags of orch compose cp.
type cp struct {
	archive, followLink, all bool
	index                    int
}

func newCopyCommand(s *session) *cobra.Command {
	c := &cp{}
	cmd := &cobra.Command{
		Use:   "cp SERVICE:PATH PATH|- | PATH|- SERVICE:PATH",
		Short: "Copy files between a service and this host",
		Long: `Copy files from the first running task of a service, or to all of its running tasks, like orch cp.
Use --index to select a single task.`,
		Example:           "  orch compose cp db:/tmp/dump.sql .\n  orch compose cp ./fixtures web:/app/",
		ValidArgsFunction: cli.CompletePlaces(s.completeServices),
	}
	f := cmd.Flags()
	f.BoolVarP(&c.archive, "archive", "a", false, "preserve user and group IDs")
	f.BoolVarP(&c.followLink, "follow-link", "L", false, "if the source is a symbolic link, copy what it points to")
	indexFlag(cmd, &c.index)
	f.BoolVar(&c.all, "all", false, "also copy to the running one-off commands of the service")
	return s.command(cmd, func(cmd *cobra.Command, args []string) error {
		from, to, err := taskcopy.ParsePlaces(args)
		if err != nil {
			return err
		}

		p, err := s.readOwn(cmd, []string{from.Name + to.Name})
		if err != nil {
			return err
		}

		now, err := s.observe(cmd, p)
		if err != nil {
			return err
		}

		steps, err := c.translate(now, from, to)
		for _, next := range steps {
			if err := s.change(cmd.Context(), cmd, next); err != nil {
				return err
			}
		}
		return err
	})
}

func (c *cp) translate(now snapshot, from, to taskcopy.Place) ([]step, error) {
	job, err := now.deployed(from.Name + to.Name)
	if err != nil {
		return nil, err
	}

	next := copyStep{From: from, To: to, Index: c.index, KeepOwners: c.archive, FollowLink: c.followLink}
	if from.Name != "" {
		next.From.Name, next.Target = job.Name, job.Name
		return []step{next}, nil
	}

	targets := output.Texts(now.running(job), func(t api.Task) string { return t.ID })
	if c.index != 0 || len(targets) < 2 {
		targets = []string{job.Name}
	}
	if c.all && c.index == 0 {
		isCommand := func(j api.Job) bool {
			return deploy.IsOneOff(j) && now.serviceOf(j) == to.Name && len(now.running(j)) > 0
		}
		targets = append(targets, namesOf(filter(now.jobs, isCommand))...)
	}
	if len(targets) > 1 && from.Path == "-" {
		return nil, exit.Usagef("cannot copy stdin to all %d tasks of %s; choose one with --index", len(targets), to.Name)
	}

	var steps []step
	for _, target := range targets {
		next.To.Name, next.Target = target, target
		steps = append(steps, next)
	}
	return steps, nil
}

// A copyStep is orch cp.
type copyStep taskcopy.Request

func (s copyStep) run(ctx context.Context, in invocation) error {
	return taskcopy.Request(s).Run(ctx, in.session)
}

func (s copyStep) commandLine() line {
	return line{"cp"}.flag("archive", s.KeepOwners).flag("follow-link", s.FollowLink).withIndex(s.Index).
		with("--", s.From.String(), s.To.String())
}
