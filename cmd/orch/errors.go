package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// errorList has the errors of a command that did several things. Each is printed on
// its own, and the first decides the exit code.
type errorList []error

func (l errorList) Error() string { return errors.Join(l...).Error() }

func (l errorList) Unwrap() []error { return l }

// errorsIn returns the errors that err consists of; none if it is nil.
func errorsIn(err error) errorList {
	var l errorList
	if err != nil && !errors.As(err, &l) {
		l = errorList{err}
	}
	return l
}

// orNil is nil if there is no error.
func (l errorList) orNil() error {
	if len(l) == 0 {
		return nil
	}
	return l
}

// report prints err and returns the exit code.
func report(ctx context.Context, env *Env, cmd *cobra.Command, err error) int {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		if errors.Is(err, rest.ErrOutcomeUnknown) {
			fmt.Fprintf(env.Stderr, "interrupted: %s\n", output.Clean(err.Error()))
		}
		return exit.Interrupted
	}
	all := errorsIn(err)
	if len(all) == 0 {
		return exit.Done
	}
	for _, one := range all {
		var usage *exit.UsageError
		if errors.As(one, &usage) && usage.Hint == "" {
			usage.Hint = cmd.CommandPath() + " --help shows how it is used"
		}
		if !errors.As(one, new(exit.Status)) {
			printError(env, cmd, one)
		}
	}
	if runsCommand(cmd) && !errors.As(all[0], new(exit.Status)) {
		return exit.NoExec
	}
	return exit.Code(all[0])
}

// printError prints an error as text or, if the answer was to be JSON, as a problem of
// the API.
func printError(env *Env, cmd *cobra.Command, err error) {
	if wantsJSON(cmd) {
		if b, failed := rest.ProblemJSON(exit.Problem(err)); failed == nil {
			fmt.Fprintf(env.Stderr, "%s\n", b)
			return
		}
	}
	for i, line := range strings.Split(err.Error(), "\n") { // a file can have several faults
		if i == 0 {
			line = "error: " + line
		}
		fmt.Fprintln(env.Stderr, output.Clean(line))
	}
	if hint := exit.Hint(err); hint != "" {
		fmt.Fprintf(env.Stderr, "hint: %s\n", output.Clean(hint))
	}
}

func wantsJSON(cmd *cobra.Command) bool {
	o, format := cmd.Flags().Lookup("output"), cmd.Flags().Lookup("format")
	return o != nil && o.Changed && (o.Value.String() == "json" || o.Value.String() == "ndjson") ||
		format != nil && format.Value.String() == "json"
}

// nameTaken adds to the refusal of a job whose name is taken how old the other job is,
// and what to do. It leaves other errors as they are.
func nameTaken(err error, now time.Time, hint string) error {
	var e *api.Error
	if !errors.As(err, &e) || e.Code != api.JobExists {
		return err
	}
	taken := *e
	taken.Hint = hint
	if e.Current != nil {
		taken.Detail = fmt.Sprintf("the name is taken (generation %d, %s)", e.Current.Generation, output.Ago(now, e.Current.CreatedAt))
	}
	return &taken
}

// noSuchCommand refuses arguments that are no subcommand of cmd.
func noSuchCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	err := exit.Usagef("there is no command %.80q", cmd.CommandPath()+" "+args[0])
	err.Hint = cmp.Or(dockerCommands[args[0]], didYouMean("", args[0], cmd))
	for _, group := range cmd.Commands() {
		for _, c := range group.Commands() {
			if c.Name() == args[0] && dockerCommands[args[0]] == "" {
				err.Hint = "did you mean " + c.CommandPath() + "?"
			}
		}
	}
	return err
}

// flagError makes a usage error of an error of package pflag.
func flagError(cmd *cobra.Command, err error) error {
	if words := cmd.Flags().Args(); cmd.HasSubCommands() && len(words) > 0 { // the flag is one of a command that does not exist
		return noSuchCommand(cmd, words)
	}
	wrong := exit.Usagef("%s", err)
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) {
		switch cmd.Name() {
		case "run", "update":
			wrong.Hint = dockerFlags[unknown.GetSpecifiedName()]
		case "deploy":
			wrong.Hint = composeFlags[unknown.GetSpecifiedName()]
		}
		if wrong.Hint != "" {
			return wrong
		}
		flags := &cobra.Command{} // cobra finds similar commands, but not flags
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			flags.AddCommand(&cobra.Command{Use: f.Name, Run: func(*cobra.Command, []string) {}, Hidden: f.Hidden})
		})
		wrong.Hint = didYouMean("--", unknown.GetSpecifiedName(), flags)
	}
	return wrong
}

// didYouMean is a hint to the subcommands of cmd with a name like word. It is "" if
// there is none, or more than three.
func didYouMean(prefix, word string, cmd *cobra.Command) string {
	cmd.SuggestionsMinimumDistance = 2
	if len(word) < 3 {
		cmd.SuggestionsMinimumDistance = 1
	}
	similar := cmd.SuggestionsFor(word)
	if word == "" || len(similar) == 0 || len(similar) > 3 {
		return ""
	}
	return "did you mean " + prefix + strings.Join(similar, " or "+prefix) + "?"
}
