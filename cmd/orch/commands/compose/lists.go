package compose

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// listFlags are the flags that the lists of docker compose have in common.
type listFlags struct {
	format string
	quiet  bool
}

func (l *listFlags) register(f *pflag.FlagSet, quiet string) {
	f.StringVar(&l.format, "format", "table", "output `FORMAT`: table, json, or a Go template")
	f.BoolVarP(&l.quiet, "quiet", "q", false, quiet)
}

// optionsFor returns how a list of T is printed. JSON is the format of package output that --format json means for this list.
func optionsFor[T any](s *session, cmd *cobra.Command, l listFlags, json string) (output.Options, error) {
	f := cli.FormatFlags{Allowed: output.Formats, Format: "table"}
	switch {
	case l.quiet:
		return output.Options{Format: "name"}, nil
	case l.format == "json":
		return output.Options{Format: json}, nil
	case l.format == "table" || l.format == "pretty":
		return output.Options{Format: "table"}, nil
	}

	f.Template = l.format
	err := cli.CheckFormat[T](&f, s.env, cmd)
	return f.Options, err
}

func printLines(w io.Writer, lines []string) error {
	for _, text := range lines {
		if _, err := fmt.Fprintln(w, output.Clean(text)); err != nil {
			return err
		}
	}
	return nil
}

// A stack is a project as docker compose ls shows it.
type stack struct {
	Name   string
	Status string // such as "exited(1), running(2)"
	Origin string // the git remote or the directory from which it was deployed
}

// stacksOf returns the projects that jobs belong to. Unless all is set, it leaves out the tasks that have ended.
func stacksOf(jobs []api.Job, all bool) []stack {
	counts, origins := map[string]map[string]int{}, map[string]string{}
	for _, job := range jobs {
		name := job.Project()
		if name == "" || job.Status == nil || deploy.IsOneOff(job) || hasEnded(job) && !all {
			continue
		}

		if counts[name] == nil {
			counts[name] = map[string]int{}
		}

		origins[name] = cmp.Or(origins[name], job.Labels[api.LabelOrigin])
		if hasEnded(job) {
			counts[name]["exited"] += job.Replicas
		} else {
			counts[name]["running"] += job.Status.Running
			counts[name]["restarting"] += job.Status.Failed
			counts[name]["pending"] += job.Status.Pending
		}
	}

	var stacks []stack
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		states := filter(slices.Sorted(maps.Keys(counts[name])), func(state string) bool { return counts[name][state] > 0 })
		states = output.Texts(states, func(state string) string { return fmt.Sprintf("%s(%d)", state, counts[name][state]) })
		stacks = append(stacks, stack{name, strings.Join(states, ", "), origins[name]})
	}
	return stacks
}

func newLsCommand(s *session) *cobra.Command {
	var l listFlags
	var all bool
	var filters []string
	cmd := &cobra.Command{
		Use:     "ls",
		Short:   "List the projects of the cluster",
		Long:    "List the projects that have active services, and where each was deployed from.",
		Example: "  orch compose ls -a",
		Args:    cli.NoArguments,
	}
	l.register(cmd.Flags(), "print only the names")
	cmd.Flags().BoolVarP(&all, "all", "a", false, "also list stopped projects")
	cmd.Flags().StringArrayVar(&filters, "filter", nil, "filter projects by name: `name=REGEXP`")
	return s.command(cmd, func(cmd *cobra.Command, _ []string) error {
		o, err := optionsFor[stack](s, cmd, l, "json")
		if err != nil {
			return err
		}

		wanted, err := cli.ParseFilters(filters, []cli.FilterKey{{Name: "name"}})
		if err != nil {
			return err
		}

		pattern, err := regexp.Compile(strings.Join(wanted["name"], "|"))
		if err != nil {
			return exit.Usagef("--filter: %s", err)
		}

		return cli.WithTimeout(s.env, cmd, func(ctx context.Context, c console.Client) error {
			jobs, err := c.Jobs(ctx)
			if err != nil {
				return fmt.Errorf("cannot list projects: %w", err)
			}
			return output.Printer[stack]{
				Name: func(st stack) string { return st.Name },
				Columns: []output.Column[stack]{
					{Head: "NAME", Cell: func(st stack) string { return st.Name }},
					{Head: "STATUS", Cell: func(st stack) string { return st.Status }},
					{Head: "ORIGIN", Cell: func(st stack) string { return st.Origin }},
				},
			}.PrintAll(s.env.Stdout, o, filter(stacksOf(jobs, all), func(st stack) bool { return pattern.MatchString(st.Name) }))
		})
	})
}

// showing completes cmd as one that runs the action that show returns for the jobs of its arguments.
func (s *session) showing(cmd *cobra.Command, show func(jobs []string) action) *cobra.Command {
	return s.command(cmd, func(cmd *cobra.Command, services []string) error {
		p, err := s.read(cmd, services)
		if err != nil {
			return err
		}
		jobs := namesOf(p.selected(services))
		if len(jobs) == 0 {
			return nil
		}
		return s.run(cmd.Context(), cmd, show(jobs))
	})
}

func newImagesCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{Use: "images [SERVICE...]", Short: "List the images of the tasks", Example: "  orch compose images"}
	refuse(cmd.Flags(), "quiet,q", "each node has its own images; to list their names, run: orch compose ps --format '{{.Image}}'")
	refuse(cmd.Flags(), "format=", "to get the images as JSON, run: orch compose ps --format json")
	return s.showing(cmd, func(jobs []string) action { return imagesAction{jobs} })
}

// An imagesAction lists the tasks of jobs with their images.
type imagesAction struct{ jobs []string }

func (a imagesAction) run(ctx context.Context, in invocation) error {
	format := output.Options{Format: output.FormatTemplate, Template: `table {{.ID}}\t{{.Image}}\t{{.Digest}}`}
	return in.session.Query(ctx, func(ctx context.Context, c console.Client) error {
		tasks, err := jobview.ReadTasks(ctx, c, jobview.TaskQueries(a.jobs, nil, nil, false))
		if err != nil {
			return fmt.Errorf("cannot list tasks: %w", err)
		}
		return output.Printer[api.Task]{}.Print(in.session.Env.Stdout, format, tasks)
	})
}

func newStatsCommand(s *session) *cobra.Command {
	var once bool
	cmd := &cobra.Command{Use: "stats [SERVICE...]", Short: "Show the resource usage of tasks", Example: "  orch compose stats"}
	cmd.Flags().BoolVar(&once, "no-stream", false, "print once, even on a terminal")
	cosmetic(cmd.Flags(), "no-trunc")
	ignore(cmd.Flags(), "all,a", "only running tasks use resources")
	refuse(cmd.Flags(), "format=", "for templates, with different field names, use: orch stats -p PROJECT --format TEMPLATE")
	return s.showing(cmd, func(jobs []string) action { return statsAction{jobs, once} })
}

// A statsAction is orch stats.
type statsAction struct {
	jobs []string
	once bool
}

func (a statsAction) run(ctx context.Context, in invocation) error {
	return in.session.Connect(ctx, func(ctx context.Context, c console.Client) error {
		return jobview.Stats{Options: in.table, Once: a.once}.Show(ctx, in.session.Env, c, api.StatsFilter{Names: a.jobs})
	})
}

func newVersionCommand(s *session) *cobra.Command {
	var short bool
	var format string
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version of orch",
		Example: "  orch compose version --short",
		Args:    cli.NoArguments,
	}
	cmd.Flags().BoolVar(&short, "short", false, "print only the version number")
	cmd.Flags().StringVarP(&format, "format", "f", "pretty", "output `FORMAT`: pretty or json")
	return s.command(cmd, func(*cobra.Command, []string) error {
		version := s.env.Version.Version
		switch err := cli.CheckChoice("--format", format, "pretty", "json"); {
		case err != nil:
			return err
		case short:
			return printLines(s.env.Stdout, []string{version})
		case format == "json":
			return output.PrintJSON(s.env.Stdout, map[string]string{"version": version})
		}
		return printLines(s.env.Stdout, []string{"orch compose version " + version})
	})
}
