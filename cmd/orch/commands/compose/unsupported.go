package compose

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// The hints that commands and flags share.
const (
	createHint = "containers are created when tasks start; to prepare images, use orch compose build or orch compose pull"
	watchHint  = "to apply changes, run: orch compose up -d"
)

// unsupported has the commands of docker compose that orch lacks, with what to do instead.
var unsupported = map[string]string{
	"attach":  "to follow the output, run: orch compose logs -f SERVICE; for a shell, run: orch compose exec SERVICE sh",
	"commit":  "to copy files out of a task, run: orch compose cp SERVICE:PATH .",
	"create":  createHint,
	"events":  "to follow cluster events, run: orch events -f",
	"export":  "to export the files of a task as a tar archive, run: orch compose cp SERVICE:/ -",
	"pause":   "to stop the tasks and keep their volumes, run: orch compose stop",
	"publish": "no cluster is needed for this; run: docker compose publish",
	"push":    "deploying needs no registry; to build and push images, run: orch compose build --push",
	"top":     "to list processes, run: orch compose exec SERVICE ps; for resource usage, run: orch compose stats",
	"unpause": "to start stopped services, run: orch compose start",
	"volumes": "to list all volumes, run: orch volume ls; for the volumes in the Compose file, run: orch compose config --volumes",
	"watch":   watchHint,
}

// unsupportedCommands returns a hidden command for each entry of unsupported, which fails with its hint.
func unsupportedCommands() (all []*cobra.Command) {
	for name, hint := range unsupported {
		all = append(all, &cobra.Command{
			Use: name, Short: "Not supported", Long: "Not supported: " + hint, Hidden: true,
			Example:            "  orch compose " + name + "    # prints an alternative",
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

// ignore adds a flag that has no effect but a warning, and that only tunes Docker Compose. See [unhonoured] for spec.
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
