package jobcmd

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// TakeServiceNames has all commands below root that take jobs or tasks also take the services of the Compose file in
// this directory, as docker compose does: in the directory of the project shop, web means shop-web, and web.0 is
// shop-web.0. A job of the name itself wins. Where a command means something else than in docker compose, it names
// the one of orch compose.
func TakeServiceNames(env *console.Env, root *cobra.Command) {
	for _, cmd := range root.Commands() {
		if cmd.CommandPath() == "orch compose" { // it takes nothing but services
			continue
		}
		TakeServiceNames(env, cmd)
		if cli.NamesJobs(cli.ArgumentKinds(cmd)) && !strings.Contains(cmd.Use, "FILE") {
			resolveArguments(env, cmd)
		}
		referToCompose(env, cmd)
	}
}

// resolveArguments has cmd replace the services among its arguments by their jobs, before it checks them.
func resolveArguments(env *console.Env, cmd *cobra.Command) {
	many := strings.Contains(cmd.Use, "...")
	if cmd.Name() == "exec" || cmd.Name() == "port-forward" { // the other arguments are a command, or ports
		many = false
	}
	check := cmd.Args
	run := cmd.RunE
	cmd.Args = nil
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 && !cmd.Flags().Changed("project") {
			count := 1
			if many {
				count = len(args)
			}
			args = slices.Concat(serviceNames(env, cmd, args[:count]), args[count:])
		}
		if check != nil {
			if err := check(cmd, args); err != nil {
				return err
			}
		}
		return run(cmd, args)
	}
}

// jobOfService returns the job or task that name means in this directory, for commands that [TakeServiceNames] cannot serve.
func jobOfService(env *console.Env, cmd *cobra.Command, name string) string {
	return serviceNames(env, cmd, []string{name})[0]
}

// serviceNames returns names with each service of the Compose project in the current directory replaced by its job. If there is no
// project or the cluster does not answer, it returns names unchanged, so that the command itself reports what is wrong.
func serviceNames(env *console.Env, cmd *cobra.Command, names []string) []string {
	project := cli.LocalProject(cmd.Context(), env)
	if project == "" {
		return names
	}
	c, err := cli.Dial(env, cmd)
	if err != nil {
		return names
	}
	defer console.CloseClient(c)
	ctx, cancel := context.WithTimeout(cmd.Context(), console.RequestTimeout)
	defer cancel()
	jobs, err := c.Jobs(ctx)
	if err != nil {
		return names
	}
	names = slices.Clone(names)
	for i, name := range names {
		names[i] = resolveService(jobs, project, name)
	}
	return names
}

// resolveService returns the job or task that name means in the directory of a project. If name is one of the project's services or
// its container_name, with an optional suffix such as ".0" or "=3", the service's job takes its place. A job that is itself called
// name wins, and any other name is returned unchanged.
func resolveService(jobs []api.Job, project, name string) string {
	for _, end := range []int{len(name), strings.LastIndexAny(name, ".=")} { // web, or web.0 and web=3
		if end < 0 {
			continue
		}
		service, rest := name[:end], name[end:]
		if slices.ContainsFunc(jobs, func(j api.Job) bool { return j.Name == service }) {
			return name
		}
		for _, j := range jobs {
			if j.Project() == project && (j.Name == compose.JobName(project, service) || slices.Contains(j.Aliases, service)) {
				return j.Name + rest
			}
		}
	}
	return name
}
