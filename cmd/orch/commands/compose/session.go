package compose

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// maxStdin is the most bytes that are kept of a Compose file on stdin. Package compose refuses smaller ones already.
const maxStdin = 64 << 20

// A session is one run of orch compose: its global flags, and its ways to the files and the cluster.
type session struct {
	env     *console.Env
	perform func(context.Context, action, invocation) error // tests replace it, to see what a command is translated to

	source         compose.Source // without Services
	dryRun         bool
	ansi, progress string

	piped []byte // the Compose file "-", which is read more than once
}

func (s *session) register(f *pflag.FlagSet) {
	f.StringArrayVar(&s.source.Files, "file", nil, "Compose `FILE` to read, or - for stdin; later files override earlier ones")
	f.StringVar(&s.source.Project, "project-name", "", "project `NAME` (default: the name in the Compose file, or the directory name)")
	f.StringVar(&s.source.ProjectDir, "project-directory", "", "project `DIRECTORY` (default: directory of the first file)")
	f.StringVar(&s.source.NodeDir, "node-directory", "", "project directory on a node, as `NODE:DIR`, for bind mounts such as ./data")
	f.StringArrayVar(&s.source.Profiles, "profile", nil, "enable the services of this `PROFILE`; * enables all")
	f.StringArrayVar(&s.source.EnvFiles, "env-file", nil, "read Compose variables from `FILE` instead of .env")
	f.BoolVar(&s.dryRun, "dry-run", false, "show what would be done, without changing anything")
	f.StringVar(&s.ansi, "ansi", "", "`WHEN` to colour and redraw: auto, always or never")
	cli.ProgressFlag(f, &s.progress)
	f.Int("parallel", -1, "")
	f.Lookup("parallel").Hidden = true
	cosmetic(f, "compatibility", "all-resources", "no-ansi", "verbose")
}

// command completes cmd as one that calls run once the global flags and their variables are applied.
func (s *session) command(cmd *cobra.Command, run func(cmd *cobra.Command, args []string) error) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		warnings, err := checkFlags(cmd.Flags())
		if err != nil {
			return err
		}
		s.env.Report().WarnAll(warnings)
		if err := s.begin(cmd); err != nil {
			return err
		}
		return run(cmd, args)
	}
	return cmd
}

func (s *session) begin(cmd *cobra.Command) (err error) {
	s.ansi = cmp.Or(s.ansi, s.env.Getenv("COMPOSE_ANSI"), "auto")
	if err := cli.CheckChoice("--ansi", s.ansi, "auto", "always", "never"); err != nil {
		return err
	}

	s.progress, err = cli.ApplyProgress(s.env, s.progress)
	if err != nil {
		return err
	}
	if s.ansi != "auto" {
		if err := cmd.Flags().Set("color", s.ansi); err != nil {
			return err
		}
	}

	if s.ansi == "never" {
		cli.StopRedrawing(s.env)
	}

	if list := s.env.Getenv("COMPOSE_ENV_FILES"); list != "" && len(s.source.EnvFiles) == 0 {
		s.source.EnvFiles = strings.Split(list, ",")
	}
	if slices.Contains(s.source.Files, "-") {
		s.piped, err = io.ReadAll(io.LimitReader(s.env.Stdin, maxStdin))
	}
	return err
}

// buildProgress returns how the command's builds show their progress. Each of quietFlags overrides --progress.
func (s *session) buildProgress(cmd *cobra.Command, quietFlags ...string) deploy.BuildProgress {
	for _, name := range quietFlags {
		if quiet, _ := cmd.Flags().GetBool(name); quiet {
			return deploy.ProgressQuiet
		}
	}
	return deploy.BuildProgress(s.progress)
}

// sourceOf returns how the files are read for a command that names these services.
func (s *session) sourceOf(services []string) compose.Source {
	source := deploy.SourceIn(s.env, s.source)
	source.Services = services
	source.Stdin = bytes.NewReader(s.piped)
	return source
}

// load reads the files. If they cannot be read, a name for the project will do, unless the user has named files.
func (s *session) load(ctx context.Context, services []string) (*project, error) {
	file, err := compose.Load(ctx, s.sourceOf(services))
	name := cmp.Or(s.source.Project, s.env.Getenv("COMPOSE_PROJECT_NAME"))
	namesFiles := len(s.source.Files) > 0
	if err != nil && (name == "" || namesFiles) {
		return nil, &exit.UsageError{Text: err.Error(), Hint: "specify the Compose file with -f FILE, or a deployed project with -p NAME"}
	}
	if err != nil {
		return &project{name: name, byName: true, unread: err}, nil //nolint:nilerr // commands that need the files report it
	}
	return &project{name: file.Name, file: file, byName: s.source.Project != "" && !namesFiles}, nil
}

// read returns the project with its jobs. It fails if one of services is unknown.
func (s *session) read(cmd *cobra.Command, services []string) (*project, error) {
	p, err := s.load(cmd.Context(), services)
	if err != nil {
		return nil, err
	}
	err = cli.WithTimeout(s.env, cmd, func(ctx context.Context, c console.Client) error { return p.readJobs(ctx, c) })
	if err != nil {
		return nil, err
	}
	return p, p.checkServices(services)
}

// readOwn is like read, and refuses a project that has only its name in common with that of this directory.
func (s *session) readOwn(cmd *cobra.Command, services []string) (*project, error) {
	p, err := s.read(cmd, services)
	if err != nil || p.file == nil {
		return p, err
	}
	if err := deploy.CheckOrigin(p.file, p.jobs); err != nil {
		return nil, api.Errorf(api.JobExists, "%s", err).
			WithHint("choose another name with -p NAME; to use the existing project, repeat the command with: orch compose -p %s ...", p.name)
	}
	return p, nil
}

// A translation turns a command for these services of a project into a script.
type translation func(p *project, services []string) (script, error)

// translated completes cmd as one whose arguments are services, and that runs the script of translate.
func (s *session) translated(cmd *cobra.Command, translate translation) *cobra.Command {
	return s.command(cmd, func(cmd *cobra.Command, services []string) error { return s.playFor(cmd, services, translate) })
}

// playFor reads the project, and runs the script that translate returns for these services.
func (s *session) playFor(cmd *cobra.Command, services []string, translate translation) error {
	p, err := s.readOwn(cmd, services)
	if err != nil {
		return err
	}
	sc, err := translate(p, services)
	if err != nil {
		return err
	}
	return s.play(cmd.Context(), cmd, sc)
}

// play confirms a script, runs it, and prints its results.
func (s *session) play(ctx context.Context, cmd *cobra.Command, sc script) error {
	s.env.Report().All(sc.notes)
	if sc.question != "" && !s.dryRun && s.env.IsTerminal(s.env.Stdin) {
		if err := console.Confirm(ctx, s.env, output.Clean(sc.question)); err != nil {
			s.env.Report().Notef("nothing was changed")
			return err
		}
	}

	if err := s.changeAll(ctx, cmd, sc.steps); err != nil {
		return err
	}

	if !s.dryRun {
		for _, result := range sc.results {
			s.env.Report().Notef("%s", result)
		}
	}
	return nil
}

// changeAll runs steps until one fails. If no disk has stored a change, it still stops and removes the remaining jobs, because one of
// them may be filling the disks.
func (s *session) changeAll(ctx context.Context, cmd *cobra.Command, steps []step) error {
	var errs console.ErrorList
	for _, next := range steps {
		_, stops := next.(stopStep)
		_, removes := next.(removeStep)
		if len(errs) > 0 && !stops && !removes {
			break
		}

		err := s.change(ctx, cmd, next)
		if err != nil && api.CodeOf(err) != api.NotStored && len(errs) == 0 {
			return err
		}
		errs = append(errs, console.ErrorsIn(err)...)
	}
	return errs.OrNil()
}

// change runs a step. A dry run prints it, runs the dry run of a deploy, and checks a removal.
func (s *session) change(ctx context.Context, cmd *cobra.Command, next step) error {
	if !s.dryRun {
		return s.run(ctx, cmd, next)
	}

	s.env.Report().DryRunf("orch %s", strings.Join(next.commandLine(), " "))
	if d, isDeploy := next.(deployStep); isDeploy {
		d.options.DryRun = true
		return s.run(ctx, cmd, d)
	}
	if removal, isRemoval := next.(removeStep); isRemoval {
		return cli.WithClient(s.env, cmd, func(ctx context.Context, c console.Client) error {
			jobs, err := c.Jobs(ctx)
			return cmp.Or(err, deploy.CheckRemoval(jobs, removal.jobs))
		})
	}
	return nil
}

func (s *session) run(ctx context.Context, cmd *cobra.Command, a action) error {
	return s.perform(ctx, a, s.invocation(cmd))
}

func (s *session) invocation(cmd *cobra.Command) invocation {
	table := cli.FixedFormat(s.env, cmd, "table")
	table.NoWide = true
	return invocation{session: cli.NewSession(s.env, cmd), table: table, piped: s.piped}
}

// completeServices offers the services of the files to a shell.
func (s *session) completeServices(cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	takesMany := strings.Contains(cmd.Use, "SERVICE...")
	if !strings.Contains(cmd.Use, "SERVICE") || len(args) > 0 && !takesMany {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return cli.CompleteServices(cmd.Context(), s.sourceOf(nil), args, typed), cobra.ShellCompDirectiveNoFileComp
}

// completeProfiles offers the profiles of the files to a shell.
func (s *session) completeProfiles(cmd *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	file, err := compose.Load(cmd.Context(), s.sourceOf(nil))
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return slices.Sorted(slices.Values(file.AllServices().GetProfiles())), cobra.ShellCompDirectiveNoFileComp
}
