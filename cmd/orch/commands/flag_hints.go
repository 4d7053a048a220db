package commands

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/commands/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/commands/job"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

const (
	hintAPI        = "use --api to select a node; to save its address, see: orch context"
	hintDetachKeys = "omit the flag: detach keys are not supported; use -d to start detached"
	hintFormat     = "use --format TEMPLATE; to list the fields, run: orch help formats"
	hintNeedless   = "omit the flag: this command does not ask for confirmation"
	hintNewest     = "to list all tasks, run: orch ps; for recent changes, run: orch events"
	hintSignal     = "use -t 0 to kill the tasks; to change the job's stop signal, run: orch update JOB --stop-signal SIGNAL"
	hintSize       = "to see the disk use of tasks, run: orch stats"
	hintStats      = "omit the flag: only running tasks have statistics"
)

// flagHints maps commands to the flags that their namesakes in docker have and they lack, and these to a hint about what to use instead.
// Those of orch hold for all commands.
var flagHints = map[string]map[string]string{
	"orch":                {"H": hintAPI, "host": hintAPI},
	"orch apply":          job.ApplyFlagHints,
	"orch deploy":         deploy.ComposeFlagHints,
	"orch events":         {"format": "use -o ndjson to print each event as a line of JSON"},
	"orch exec":           {"detach-keys": hintDetachKeys},
	"orch inspect":        {"f": hintFormat, "s": hintSize, "size": hintSize},
	"orch logs":           {"details": "omit the flag: log lines have no attributes", "no-color": "omit the flag: only --raw prints colours"},
	"orch node inspect":   {"f": hintFormat, "pretty": "for a table, run: orch nodes -o wide"},
	"orch node rm":        {"f": "use --yes to skip the confirmation", "force": "use --yes to skip the confirmation"},
	"orch ps":             {"n": hintNewest, "last": hintNewest, "l": hintNewest, "latest": hintNewest, "s": hintSize, "size": hintSize},
	"orch restart":        {"s": hintSignal, "signal": hintSignal},
	"orch run":            job.DockerFlagHints,
	"orch stats":          {"a": hintStats, "all": hintStats},
	"orch stop":           {"s": hintSignal, "signal": hintSignal},
	"orch update":         job.UpdateFlagHints(),
	"orch version":        {"f": "use --format TEMPLATE"},
	"orch volume inspect": {"f": "use --format TEMPLATE"},
	"orch volume rm":      {"f": hintNeedless, "force": hintNeedless},
}

// flagError converts an error of package pflag to a usage error. For an unknown flag it adds a hint: what replaces that flag of
// docker, the command of orch compose that has it, or the flags that are spelt alike.
func flagError(cmd *cobra.Command, err error) error {
	if words := cmd.Flags().Args(); cmd.HasSubCommands() && len(words) > 0 { // the flag is one of a command that does not exist
		return cli.NoSuchCommand(cmd, words)
	}
	wrong := exit.Usagef("%s", err)
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := unknown.GetSpecifiedName()
		wrong.Hint = cmp.Or(flagHints[cmd.CommandPath()][name], composeFlagHint(cmd, name), flagHints["orch"][name], similarFlags(cmd, name))
	}
	return wrong
}

// composeFlagHint returns a hint if the namesake of cmd below orch compose has the flag of that name or letter, or else "".
func composeFlagHint(cmd *cobra.Command, name string) string {
	if cmd.Parent() != cmd.Root() {
		return ""
	}
	command := cmd.Name()
	if command == "deploy" {
		command = "up"
	}
	namesake := cli.Subcommand(cli.Subcommand(cmd.Root(), "compose"), command)
	if namesake == nil {
		return ""
	}
	flag := namesake.Flags().Lookup(name)
	given := "--" + name
	if len(name) == 1 {
		flag = namesake.Flags().ShorthandLookup(name)
		given = "-" + name
	}
	if flag == nil {
		return ""
	}
	return fmt.Sprintf("this is a docker compose flag; use: %s %s", namesake.CommandPath(), given)
}

// similarFlags returns a hint that names the flags of cmd which are spelt like name, or "". A single letter is like none: -T is the
// opposite of --tty.
func similarFlags(cmd *cobra.Command, name string) string {
	if len(name) == 1 {
		return ""
	}
	flags := &cobra.Command{} // cobra finds similar commands, but not flags
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		flags.AddCommand(&cobra.Command{Use: f.Name, Run: func(*cobra.Command, []string) {}, Hidden: f.Hidden})
	})
	return cli.DidYouMean("--", name, flags)
}
