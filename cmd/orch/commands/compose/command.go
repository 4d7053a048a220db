package compose

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// NewCommand returns the command orch compose.
func NewCommand(env *console.Env) *cobra.Command {
	perform := func(ctx context.Context, a action, in invocation) error { return a.run(ctx, in) }
	return newCommand(&session{env: env, perform: perform})
}

func newCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "compose",
		Short: "Run docker compose commands on the cluster",
		Long: `Run docker compose commands on the cluster, for the project in the current directory. To use an
existing script, replace docker compose with orch compose.

Each command is translated: up becomes orch deploy, and down becomes orch rm. Use --dry-run to see
the translation. Unsupported options are refused, or ignored with a warning. Flags that only affect
the progress display are accepted silently. Each container is a task, and orch's exit codes apply.

Before the command, -f means --file and -p means --project-name. COMPOSE_FILE, COMPOSE_PROJECT_NAME,
COMPOSE_PROFILES, COMPOSE_ENV_FILES, COMPOSE_PATH_SEPARATOR, COMPOSE_REMOVE_ORPHANS,
COMPOSE_IGNORE_ORPHANS, COMPOSE_ANSI and COMPOSE_PROGRESS are supported. With -p, a deployed project
needs no Compose file.`,
		Example: `  orch compose up -d --build
  orch compose -f compose.yaml -f production.yaml up -d --wait
  orch compose run --rm web python manage.py migrate
  orch compose exec -T db pg_dump shop > shop.sql
  orch compose down`,
	}
	s.register(cmd.PersistentFlags())
	if !s.env.NoCompletion {
		_ = cmd.RegisterFlagCompletionFunc("profile", s.completeProfiles) // fails only if there is no such flag
	}

	cli.Parent(cmd,
		newUpCommand(s), newDownCommand(s), newRemoveCommand(s),
		newStartCommand(s), newStopCommand(s), newKillCommand(s), newRestartCommand(s), newScaleCommand(s),
		newRunCommand(s), newExecCommand(s), newCopyCommand(s),
		newBuildCommand(s), newPullCommand(s),
		newPsCommand(s), newPortCommand(s), newLsCommand(s), newLogsCommand(s), newWaitCommand(s), newImagesCommand(s), newStatsCommand(s),
		newConfigCommand(s), newVersionCommand(s),
	)
	for _, c := range cmd.Commands() {
		if c.ValidArgsFunction == nil {
			c.ValidArgsFunction = s.completeServices
		}
	}

	cmd.AddCommand(unsupportedCommands()...)
	return cmd
}

// longNames has the global flags whose letters mean something else after the command, as in logs -f and run -p.
var longNames = map[string]string{"-f": "--file", "-p": "--project-name"}

// SpellOut returns args with -f and -p replaced by their long names where they stand between compose and its command. Cobra would give
// them to that command. Root is the command orch. Other command lines are returned unchanged.
func SpellOut(root *cobra.Command, args []string) []string {
	args = slices.Clone(args)
	at := root
	for i := 0; i < len(args); i++ {
		word := args[i]
		long := longNames[word[:min(2, len(word))]]
		switch {
		case at == root && word == "compose":
			at, _, _ = root.Find([]string{word})
		case at == root && strings.HasPrefix(word, cobra.ShellCompRequestCmd):
		case !strings.HasPrefix(word, "-"):
			return args
		case at != root && long != "" && len(word) > 2: // -fFILE or -f=FILE
			args[i] = long + "=" + strings.TrimPrefix(word[2:], "=")
		case at != root && long != "":
			args[i] = long
			i++
		case takesValue(at, word):
			i++
		}
	}
	return args
}

// takesValue reports whether word is a flag of cmd whose value is the next word.
func takesValue(cmd *cobra.Command, word string) bool {
	f := cmd.Flag(strings.TrimPrefix(word, "--"))
	return f != nil && f.NoOptDefVal == ""
}

// cosmetic adds boolean flags that only change the look of docker compose's progress. They have no effect, unless the command
// passes them to [session.buildProgress].
func cosmetic(f *pflag.FlagSet, names ...string) {
	for _, name := range names {
		long, short, _ := strings.Cut(name, ",")
		f.BoolP(long, short, false, "")
		f.Lookup(long).Hidden = true
	}
}
