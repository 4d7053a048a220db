package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// maxCell is how long a cell of a table on a terminal may be.
const maxCell = 60

// formatFlags are -o and --format.
type formatFlags struct {
	output.Options
	allowed []string // the values of -o; nil is output.Formats
	noTrunc bool
}

// register adds the flags. Usual is the default of -o.
func (f *formatFlags) register(cmd *cobra.Command, usual string) {
	if f.allowed == nil {
		f.allowed = output.Formats
	}
	cmd.Flags().StringVarP(&f.Format, "output", "o", usual, "print in a `FORMAT`: "+strings.Join(f.allowed, ", "))
	cmd.Flags().StringVar(&f.Template, "format", "", "print each item with this Go `TEMPLATE` ('{{.Name}}'), or json")
	complete(cmd, "output", f.allowed...)
	complete(cmd, "format", "json", "{{json .}}")
}

// withFormat gives cmd, which prints Ts, the flags f. They are checked before it runs.
func withFormat[T any](env *Env, cmd *cobra.Command, f *formatFlags, usual string) *cobra.Command {
	f.register(cmd, usual)
	return checkFirst(cmd, func() error { return checkFormat[T](f, env, cmd) })
}

// withOutput is withFormat for a command that prints a stream or a text, and so has only -o.
func withOutput(cmd *cobra.Command, format *string) *cobra.Command {
	formats := []string{"table", "json", "ndjson"}
	cmd.Flags().StringVarP(format, "output", "o", "table", "print in a `FORMAT`: "+strings.Join(formats, ", "))
	complete(cmd, "output", formats...)
	return checkFirst(cmd, func() error { return checkWord("-o", *format, formats...) })
}

// checkFirst has the RunE that cmd has now run only if check passes. PreRunE would be too early: some commands
// check their arguments in RunE, and a wrong argument is named first.
func checkFirst(cmd *cobra.Command, check func() error) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := check(); err != nil {
			return err
		}
		return run(cmd, args)
	}
	return cmd
}

// checkFormat completes f, and refuses flags that cannot print a T.
func checkFormat[T any](f *formatFlags, env *Env, cmd *cobra.Command) error {
	if err := checkWord("-o", f.Format, f.allowed...); err != nil {
		return err
	}
	if !f.noTrunc && env.IsTerminal(env.Stdout) {
		f.MaxCell = maxCell
	}
	f.Colour = wantsColour(env, cmd)
	switch {
	case !cmd.Flags().Changed("format"):
		return nil
	case cmd.Flags().Changed("output"):
		return exit.Usagef("-o and --format do not go together")
	case f.Template == "json":
		f.Format = "ndjson"
		return nil
	}
	f.Format = output.FormatTemplate
	if err := output.CheckTemplate[T](f.Template); err != nil {
		return exit.Usagef("--format %.80q: %s", f.Template, err)
	}
	return nil
}

// wantsColour reports whether stdout gets colours.
func wantsColour(env *Env, cmd *cobra.Command) bool {
	when, _ := cmd.Flags().GetString("color")
	return when == "always" || when == "auto" && env.Getenv("NO_COLOR") == "" && canRedraw(env, env.Stdout)
}

// canRedraw reports whether stream is a terminal that can move the cursor.
func canRedraw(env *Env, stream any) bool {
	return env.IsTerminal(stream) && env.Getenv("TERM") != "dumb"
}

// checkWord refuses a value that is not allowed.
func checkWord(flag, value string, allowed ...string) error {
	if slices.Contains(allowed, value) {
		return nil
	}
	return exit.Usagef("%s %.80q is none of %s", flag, value, strings.Join(allowed, ", "))
}

// listFlags are the flags of commands that print a list.
type listFlags struct {
	formatFlags
	quiet, watch bool
	filters      map[string][]string // the values of --filter, by key
}

// A filterKey is a key of --filter, and the values that it may have; nil is any.
type filterKey struct {
	name   string
	values []string
}

// withList is withFormat for a list.
func withList[T any](env *Env, cmd *cobra.Command, l *listFlags, keys ...filterKey) *cobra.Command {
	var filters []string
	f := cmd.Flags()
	f.BoolVarP(&l.quiet, "quiet", "q", false, "print only names, as -o name does")
	f.BoolVar(&l.noTrunc, "no-trunc", false, "do not cut long texts and ids")
	f.BoolVarP(&l.watch, "watch", "w", false, "update the list every second until Ctrl-C; if stdout is not a terminal, print only changes")
	if len(keys) > 0 {
		names := namesOfKeys(keys)
		f.StringArrayVarP(&filters, "filter", "f", nil, "show only items with `KEY=VALUE`; keys: "+strings.Join(names, ", "))
		complete(cmd, "filter", strings.Split(strings.Join(names, "= ")+"=", " ")...)
	}
	checkFirst(cmd, func() (err error) {
		if l.quiet {
			if cmd.Flags().Changed("output") && l.Format != "name" || l.Template != "" {
				return exit.Usagef("-q and another form of output do not go together")
			}
			l.Format = "name"
		}
		if l.watch && l.Format == "json" {
			return exit.Usagef("-w and -o json do not go together: one document is one answer (-o ndjson has one a line)")
		}
		l.filters, err = parseFilters(filters, keys)
		return err
	})
	return withFormat[T](env, cmd, &l.formatFlags, "table") // its check comes before the one above
}

// parseFilters reads KEY=VALUE pairs. A key may have several values.
func parseFilters(filters []string, keys []filterKey) (map[string][]string, error) {
	m := map[string][]string{}
	for _, f := range filters {
		key, value, ok := strings.Cut(f, "=")
		if !ok || value == "" {
			return nil, exit.Usagef("the filter %.80q is not KEY=VALUE", f)
		}
		i := slices.IndexFunc(keys, func(k filterKey) bool { return k.name == key })
		if i < 0 {
			return nil, exit.Usagef("the filter %.80q is none of %s", key, strings.Join(namesOfKeys(keys), ", "))
		}
		if keys[i].values != nil {
			if err := checkWord("-f "+key, value, keys[i].values...); err != nil {
				return nil, err
			}
		}
		if !slices.Contains(m[key], value) {
			m[key] = append(m[key], value)
		}
	}
	return m, nil
}

func namesOfKeys(keys []filterKey) []string {
	return texts(keys, func(k filterKey) string { return k.name })
}

// matches reports whether got is one of the values of a filter, or there are none.
func matches(values []string, got string) bool {
	return len(values) == 0 || slices.Contains(values, got)
}

// hasLabels reports whether labels have each of wanted, "key" or "key=value".
func hasLabels(labels map[string]string, wanted []string) bool {
	for _, one := range wanted {
		key, value, both := strings.Cut(one, "=")
		if got, ok := labels[key]; !ok || both && got != value {
			return false
		}
	}
	return true
}

// words converts constants of the API to strings.
func words[T ~string](values ...T) []string {
	return texts(values, func(v T) string { return string(v) })
}

// texts returns a text for each of items, such as its name.
func texts[T any](items []T, text func(T) string) (all []string) {
	for _, item := range items {
		all = append(all, text(item))
	}
	return all
}
