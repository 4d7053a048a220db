package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// LocalProject returns the name of the Compose project in this directory or above it, or "" if there is none.
func LocalProject(ctx context.Context, env *console.Env) string {
	return compose.Name(ctx, compose.Source{Environ: env.Environ()})
}

// FileServices returns the services of the Compose files of source, with those of all profiles. It returns none if there are no files or
// if they have errors, and does not read stdin.
func FileServices(ctx context.Context, source compose.Source) []string {
	source.Services = nil
	source.Profiles = []string{"*"}
	source.Stdin = strings.NewReader("")
	project, err := compose.Load(ctx, source)
	if err != nil {
		return nil
	}
	return compose.Make(project).ServiceNames()
}

// CompleteServices returns those services of the Compose files of source that a shell offers for typed, after the arguments args.
func CompleteServices(ctx context.Context, source compose.Source, args []string, typed string) []cobra.Completion {
	return offer(FileServices(ctx, source), args, typed)
}

// withServiceNames returns names, those of jobs and tasks, together with what the jobs of project are called in it: web for shop-web,
// and web.0 for shop-web.0. With only set, it leaves out the others.
func withServiceNames(names []string, jobs []api.Job, project string, only bool) []string {
	var short []string
	for _, name := range names {
		job, _, _ := strings.Cut(strings.TrimSuffix(name, "="), ".")
		inProject := slices.ContainsFunc(jobs, func(j api.Job) bool { return j.Name == job && j.Project() == project })
		if service, ok := strings.CutPrefix(name, project+"-"); ok && inProject {
			short = append(short, service)
		}
	}
	if only {
		return short
	}
	short = slices.DeleteFunc(short, func(service string) bool { return slices.Contains(names, service) })
	return append(short, names...)
}
