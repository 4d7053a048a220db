package jobcmd

import (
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
	noTerminal     = "leave it out: orch run -it runs a program in your terminal, and orch exec -it JOB sh opens a shell in a task that runs"
	noAttach       = "leave it out: --rm prints both streams of the program, and -i passes on stdin"
	quietAlready   = "leave it out: progress goes to stderr, so that stdout has only the result"
	noShares       = "--cpus sets the limit and the reservation of each task"
	allConstraints = "--constraint replaces all constraints of the job: give those that are to hold"
)

// DockerFlagHints maps flags of docker run and docker service that orch run and orch update lack to a hint about what to use
// instead.
var DockerFlagHints = map[string]string{
	"i": noTerminal, "interactive": noTerminal, "t": noTerminal, "tty": noTerminal,
	"rm": "leave it out: orch removes the containers of its tasks itself. orch rm JOB removes a job",
	"a":  noAttach, "attach": noAttach,
	"c":                     noShares,
	"cidfile":               "orch run prints the name of the job: orch run -d IMAGE > FILE",
	"detach-keys":           "leave it out: no keys detach from a program, and -d starts it detached",
	"disable-content-trust": "leave it out: orch checks no signatures of images",
	"kernel-memory":         "leave it out: -m limits that memory too",
	"sig-proxy":             "leave it out: with -i, -t or --rm, Ctrl-C and SIGTERM go to the program",
	"q":                     quietAlready, "quiet": quietAlready,
	"link":              "leave it out: jobs reach each other by their names, and --network-alias gives a job another one",
	"volumes-from":      "-v NAME:PATH mounts a volume of another job, and --like JOB runs a command with all its mounts",
	"volume-driver":     "--mount source=NAME,target=PATH,volume-driver=DRIVER names the driver of a volume",
	"label-file":        "--container-label K=V labels the containers, and -l K=V the job",
	"runtime":           "containers have the default runtime of their machine's engine; in place of nvidia, write --gpus all",
	"limit-memory":      "-m sets the limit and the reservation; --reserve-memory lowers the reservation",
	"limit-cpu":         "--cpus sets the limit and the reservation; --reserve-cpu lowers the reservation",
	"P":                 "-p HOST:TARGET publishes a port; orch does not choose one",
	"publish-all":       "-p HOST:TARGET publishes a port; orch does not choose one",
	"stop-grace-period": "--stop-timeout says how long a task may take to stop",
	"env-add":           "-e K=V adds a variable",
	"label-add":         "-l K=V adds a label",
	"constraint-add":    allConstraints, "constraint-rm": allConstraints,
	"placement-pref-add":    "--spread-over LABEL spreads the tasks over the values of a node label",
	"replicas-max-per-node": "--max-per-node N sets the most tasks that a node may have",
}

// helpOfRun prints the help of orch run. It warns if a name and an image follow, since -h is the host name for docker run.
func helpOfRun(run *cobra.Command, args []string) {
	run.Root().HelpFunc()(run, args)
	if run.Flags().NArg() > 1 {
		output.ReportTo(run.ErrOrStderr()).Warnf("nothing was run, since -h asks for this help: --hostname NAME sets the host name")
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
	return strings.Join(late, " and ") + " after the image is part of the command: write flags of orch run before " + words[0]
}

// warnOfServiceAsImage prints a warning if the image in args, the arguments of orch run, is the name of a service in this directory.
func warnOfServiceAsImage(env *console.Env, cmd *cobra.Command, args []string) {
	hasImage := len(args) > 0 && !cmd.Flags().Changed("like") && cmd.Flag("driver").Value.String() == "docker"
	if !hasImage || strings.ContainsAny(args[0], ":/") {
		return
	}
	if !slices.Contains(cli.FileServices(cmd.Context(), compose.Source{Environ: env.Environ()}), args[0]) {
		return
	}
	env.Report().Warnf("%s is taken as the name of an image, as with docker run. For the service of the Compose file: %s",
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
