package job

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

const (
	noTerminal     = "omit the flag; for an interactive program, use: orch run -it; for a shell in a running task: orch exec -it JOB sh"
	noAttach       = "omit the flag: use --rm to attach stdout and stderr, and -i to attach stdin"
	quietAlready   = "omit the flag: progress goes to stderr, and stdout contains only the result"
	noShares       = "use --cpus to set the limit and the reservation of each task"
	allConstraints = "use --constraint and list every constraint to keep: it replaces all existing constraints"
)

// DockerFlagHints maps flags of docker run and docker service that orch run and orch update lack to a hint about what to use
// instead.
var DockerFlagHints = map[string]string{
	"i": noTerminal, "interactive": noTerminal, "t": noTerminal, "tty": noTerminal,
	"rm": "omit the flag: containers are removed automatically; to remove a job, run: orch rm JOB",
	"a":  noAttach, "attach": noAttach,
	"c":                     noShares,
	"cidfile":               "to write the job name to a file, run: orch run -d IMAGE > FILE",
	"detach-keys":           "omit the flag: detach keys are not supported; use -d to start detached",
	"disable-content-trust": "omit the flag: orch does not verify image signatures",
	"kernel-memory":         "omit the flag: -m also limits kernel memory",
	"sig-proxy":             "omit the flag: with -i, -t or --rm, Ctrl-C and SIGTERM are forwarded to the program",
	"q":                     quietAlready, "quiet": quietAlready,
	"link":              "omit the flag: jobs reach each other by name; use --network-alias to add a name",
	"volumes-from":      "use -v NAME:PATH to mount a volume of another job, or --like JOB to run a command with all its mounts",
	"volume-driver":     "use --mount source=NAME,target=PATH,volume-driver=DRIVER",
	"label-file":        "use --container-label K=V to label the containers, or -l K=V to label the job",
	"runtime":           "containers use the default Docker runtime of their node; instead of nvidia, use --gpus all",
	"limit-memory":      "-m sets the limit and the reservation; --reserve-memory lowers the reservation",
	"limit-cpu":         "--cpus sets the limit and the reservation; --reserve-cpu lowers the reservation",
	"P":                 "use -p HOST:TARGET: orch does not assign ports automatically",
	"publish-all":       "use -p HOST:TARGET: orch does not assign ports automatically",
	"stop-grace-period": "use --stop-timeout to set how long a task may take to stop",
	"env-add":           "-e K=V adds a variable",
	"label-add":         "-l K=V adds a label",
	"constraint-add":    allConstraints, "constraint-rm": allConstraints,
	"placement-pref-add":    "--spread-over LABEL spreads the tasks over the values of a node label",
	"replicas-max-per-node": "use --max-per-node N to limit the number of tasks per node",
}

// UpdateFlagHints is [DockerFlagHints] with the flags of orch run that orch update lacks.
func UpdateFlagHints() map[string]string {
	const useApply = "to update a job from a file, run: orch apply -f FILE"
	hints := map[string]string{"f": useApply, "file": useApply}
	maps.Copy(hints, DockerFlagHints)
	return hints
}

// ApplyFlagHints maps flags that users expect of orch apply to a hint about what to use instead.
var ApplyFlagHints = map[string]string{
	"q": quietAlready, "quiet": quietAlready,
	"prune": "orch apply never removes jobs; to remove one, run: orch rm JOB",
}

// helpOfRun prints the help of orch run. It warns if a name and an image follow, since -h is the host name for docker run.
func helpOfRun(run *cobra.Command, args []string) {
	run.Root().HelpFunc()(run, args)
	if run.Flags().NArg() > 1 {
		output.ReportTo(run.ErrOrStderr()).Warnf("nothing was run, because -h means --help; to set the host name, use --hostname NAME")
	}
}

// flagsAfterImage returns a warning if flags of orch run follow the image, where they are
// part of the command. It returns "" if the command begins with the name of a program,
// since the flags are probably meant for that.
func flagsAfterImage(run *cobra.Command, words []string) string {
	if len(words) < 2 || !strings.HasPrefix(words[1], "-") || run.ArgsLenAtDash() >= 0 {
		return ""
	}
	var late []string
	for _, word := range words[1:] {
		name, _, _ := strings.Cut(word, "=")
		var flag *pflag.Flag
		if long, ok := strings.CutPrefix(name, "--"); ok {
			flag = run.Flags().Lookup(long)
		} else if len(name) == 2 && name[0] == '-' {
			flag = run.Flags().ShorthandLookup(name[1:])
		}
		if flag != nil {
			late = append(late, name)
		}
	}
	if len(late) == 0 {
		return ""
	}
	return strings.Join(late, " and ") + " after the image is passed to the container: put the flags of orch run before " + words[0]
}

// warnOfServiceAsImage prints a warning if the image in args, the arguments of orch run, is the name of a service in this directory, or
// of a JSON or YAML file.
func warnOfServiceAsImage(env *console.Env, cmd *cobra.Command, args []string) {
	hasImage := len(args) > 0 && !cmd.Flags().Changed("like") && cmd.Flag("driver").Value.String() == "docker"
	if hasImage && slices.Contains([]string{".json", ".yaml", ".yml"}, strings.ToLower(filepath.Ext(args[0]))) {
		if _, err := os.Stat(args[0]); err == nil {
			env.Report().Warnf("%s is treated as an image name, as with docker run. To read the job from the file: orch run -f %[1]s", args[0])
		}
	}

	if !hasImage || strings.ContainsAny(args[0], ":/") {
		return
	}
	if !slices.Contains(cli.FileServices(cmd.Context(), compose.Source{Environ: env.Environ()}), args[0]) {
		return
	}
	env.Report().Warnf("%s is treated as an image name, as with docker run. To run the Compose service: %s",
		args[0], composeRunLine(cmd, args))
}

// composeRunLine returns the command line of orch compose run for that of orch run. FLAGS stands for the other flags, whose values may be
// secret.
func composeRunLine(cmd *cobra.Command, args []string) string {
	line := []string{"orch compose run"}
	hasOthers := false
	cmd.Flags().Visit(func(f *pflag.Flag) {
		switch f.Name {
		case "rm", "detach", "dry-run":
			line = append(line, "--"+f.Name)
		case "interactive", "tty": // it has these by default
		default:
			hasOthers = true
		}
	})
	if hasOthers {
		line = append(line, "FLAGS")
	}
	line = append(line, output.Texts(args, cli.ShellWord)...)
	return strings.Join(line, " ")
}
