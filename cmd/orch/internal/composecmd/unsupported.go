package composecmd

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// The hints that commands and flags share.
const (
	createHint    = "a task gets its container when it starts. orch compose build and orch compose pull prepare the images"
	anonymousHint = "no volume is deleted. orch compose down -v SERVICE deletes the anonymous and the named ones"
	watchHint     = "after a change, orch compose up -d builds and replaces what differs"
)

// unsupported has the commands of docker compose that orch lacks, with what to do instead.
var unsupported = map[string]string{
	"attach":  "orch compose logs -f SERVICE follows the output, and orch compose exec SERVICE sh gives a shell",
	"commit":  "orch compose cp SERVICE:PATH . copies files out of a task",
	"create":  createHint,
	"events":  "orch events -f follows the events of the cluster",
	"export":  "orch compose cp SERVICE:/ - writes the files of a task as a tar archive",
	"pause":   "orch compose stop ends the tasks, and keeps their volumes",
	"publish": "docker compose publish needs no cluster",
	"push":    "orch compose build --push builds the images and pushes them. orch compose up needs no registry",
	"top":     "orch compose exec SERVICE ps lists the processes, and orch compose stats says what they use",
	"unpause": "orch compose start starts what was stopped",
	"volumes": "orch volume ls lists the volumes, and orch compose config --volumes those of the file",
	"watch":   watchHint,
}

// unsupportedCommands returns a hidden command for each entry of unsupported, which fails with its hint.
func unsupportedCommands() (all []*cobra.Command) {
	for name, hint := range unsupported {
		all = append(all, &cobra.Command{
			Use: name, Short: "Not supported", Long: "Not supported: " + hint + ".", Hidden: true,
			Example:            "  orch compose " + name + "    # says what to do instead",
			FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true},
			RunE:               func(cmd *cobra.Command, _ []string) error { return notSupported(cmd.CommandPath(), hint) },
		})
	}
	return all
}

func notSupported(what, hint string) error {
	return &exit.UsageError{Text: what + " is not supported", Hint: hint}
}

// The annotations of flags that orch cannot honour. Their value says why, or what to do instead.
const (
	ignoredBecause = "orch.ignored"
	refusedBecause = "orch.refused"
)

// ignore adds a flag that has no effect but a warning. See [unhonoured] for spec.
func ignore(f *pflag.FlagSet, spec, why string) { unhonoured(f, spec, ignoredBecause, why) }

// refuse adds a flag without whose effect the command would do something else than is asked for. See [unhonoured] for spec.
func refuse(f *pflag.FlagSet, spec, hint string) { unhonoured(f, spec, refusedBecause, hint) }

// unhonoured adds a hidden flag with an annotation. Spec is NAME or NAME,LETTER, followed by "=" if the flag takes a value.
func unhonoured(f *pflag.FlagSet, spec, annotation, text string) {
	names, hasValue := strings.CutSuffix(spec, "=")
	long, short, _ := strings.Cut(names, ",")
	if hasValue {
		f.StringP(long, short, "", "")
	} else {
		f.BoolP(long, short, false, "")
	}
	flag := f.Lookup(long)
	flag.Hidden = true
	flag.Annotations = map[string][]string{annotation: {text}}
}

// checkFlags returns an error if a refused flag is given, and otherwise a warning for each ignored one.
func checkFlags(flags *pflag.FlagSet) (warnings []string, err error) {
	flags.Visit(func(f *pflag.Flag) {
		if f.Value.String() == "false" {
			return
		}
		for _, hint := range f.Annotations[refusedBecause] {
			err = notSupported("--"+f.Name, hint)
		}
		for _, why := range f.Annotations[ignoredBecause] {
			warnings = append(warnings, "--"+f.Name+" is ignored: "+why)
		}
	})
	return warnings, err
}
