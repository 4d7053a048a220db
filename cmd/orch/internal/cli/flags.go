package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// maxCell is how long a cell of a table on a terminal may be.
const maxCell = 60

// FormatFlags are -o and --format.
type FormatFlags struct {
	output.Options
	Allowed []string // the values of -o; nil is output.Formats
	NoTrunc bool
}

// Register adds the flags. Usual is the default of -o.
func (f *FormatFlags) Register(cmd *cobra.Command, usual string) {
	if f.Allowed == nil {
		f.Allowed = output.Formats
	}
	cmd.Flags().StringVarP(&f.Format, "output", "o", usual, "print in a `FORMAT`: "+strings.Join(f.Allowed, ", "))
	cmd.Flags().StringVar(&f.Template, "format", "", "print each item with this Go `TEMPLATE` ('{{.Name}}'), or json")
	CompleteFlag(cmd, "output", f.Allowed...)
	CompleteFlag(cmd, "format", "json", "{{json .}}")
}

// WithFormat gives cmd, which prints Ts, the flags f. They are checked before it runs.
func WithFormat[T any](env *Env, cmd *cobra.Command, f *FormatFlags, usual string) *cobra.Command {
	f.Register(cmd, usual)
	return checkFirst(cmd, func() error { return CheckFormat[T](f, env, cmd) })
}

// WithOutput is WithFormat for a command that prints a stream or a text, and so has only -o.
func WithOutput(cmd *cobra.Command, format *string) *cobra.Command {
	formats := []string{"table", "json", "ndjson"}
	cmd.Flags().StringVarP(format, "output", "o", "table", "print in a `FORMAT`: "+strings.Join(formats, ", "))
	CompleteFlag(cmd, "output", formats...)
	return checkFirst(cmd, func() error { return CheckChoice("-o", *format, formats...) })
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

// CheckFormat completes f, and refuses flags that cannot print a T.
func CheckFormat[T any](f *FormatFlags, env *Env, cmd *cobra.Command) error {
	if err := CheckChoice("-o", f.Format, f.Allowed...); err != nil {
		return err
	}
	if !f.NoTrunc && env.IsTerminal(env.Stdout) {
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
	return when == "always" || when == "auto" && env.Getenv("NO_COLOR") == "" && CanRedraw(env, env.Stdout)
}

// CanRedraw reports whether stream is a terminal that can move the cursor.
func CanRedraw(env *Env, stream any) bool {
	return env.IsTerminal(stream) && env.Getenv("TERM") != "dumb"
}

// CheckChoice refuses a value that is not allowed.
func CheckChoice(flag, value string, allowed ...string) error {
	if slices.Contains(allowed, value) {
		return nil
	}
	return exit.Usagef("%s %.80q is none of %s", flag, value, strings.Join(allowed, ", "))
}

// ListFlags are the flags of commands that print a list.
type ListFlags struct {
	FormatFlags
	quiet, Watch bool
	Filters      map[string][]string // the values of --filter, by key
}

// A FilterKey is a key of --filter, and the values that it may have; nil is any.
type FilterKey struct {
	Name   string
	Values []string
}

// WithList is WithFormat for a list.
func WithList[T any](env *Env, cmd *cobra.Command, l *ListFlags, keys ...FilterKey) *cobra.Command {
	var filters []string
	f := cmd.Flags()
	f.BoolVarP(&l.quiet, "quiet", "q", false, "print only names, as -o name does")
	f.BoolVar(&l.NoTrunc, "no-trunc", false, "do not cut long texts and ids")
	f.BoolVarP(&l.Watch, "watch", "w", false, "update the list every second until Ctrl-C; if stdout is not a terminal, print only changes")
	if len(keys) > 0 {
		names := namesOfKeys(keys)
		f.StringArrayVarP(&filters, "filter", "f", nil, "show only items with `KEY=VALUE`; keys: "+strings.Join(names, ", "))
		CompleteFlag(cmd, "filter", strings.Split(strings.Join(names, "= ")+"=", " ")...)
	}
	checkFirst(cmd, func() (err error) {
		if l.quiet {
			if cmd.Flags().Changed("output") && l.Format != "name" || l.Template != "" {
				return exit.Usagef("-q and another form of output do not go together")
			}
			l.Format = "name"
		}
		if l.Watch && l.Format == "json" {
			return exit.Usagef("-w and -o json do not go together: one document is one answer (-o ndjson has one a line)")
		}
		l.Filters, err = ParseFilters(filters, keys)
		return err
	})
	return WithFormat[T](env, cmd, &l.FormatFlags, "table") // its check comes before the one above
}

// ParseFilters reads KEY=VALUE pairs. A key may have several values.
func ParseFilters(filters []string, keys []FilterKey) (map[string][]string, error) {
	m := map[string][]string{}
	for _, f := range filters {
		key, value, ok := strings.Cut(f, "=")
		if !ok || value == "" {
			return nil, exit.Usagef("the filter %.80q is not KEY=VALUE", f)
		}
		i := slices.IndexFunc(keys, func(k FilterKey) bool { return k.Name == key })
		if i < 0 {
			return nil, exit.Usagef("the filter %.80q is none of %s", key, strings.Join(namesOfKeys(keys), ", "))
		}
		if keys[i].Values != nil {
			if err := CheckChoice("-f "+key, value, keys[i].Values...); err != nil {
				return nil, err
			}
		}
		if !slices.Contains(m[key], value) {
			m[key] = append(m[key], value)
		}
	}
	return m, nil
}

func namesOfKeys(keys []FilterKey) []string {
	return Texts(keys, func(k FilterKey) string { return k.Name })
}

// Matches reports whether got is one of the values of a filter, or there are none.
func Matches(values []string, got string) bool {
	return len(values) == 0 || slices.Contains(values, got)
}

// HasLabels reports whether labels have each of wanted, "key" or "key=value".
func HasLabels(labels map[string]string, wanted []string) bool {
	for _, one := range wanted {
		key, value, both := strings.Cut(one, "=")
		if got, ok := labels[key]; !ok || both && got != value {
			return false
		}
	}
	return true
}

// Words converts constants of the API to strings.
func Words[T ~string](values ...T) []string {
	return Texts(values, func(v T) string { return string(v) })
}

// Texts returns a text for each of items, such as its name.
func Texts[T any](items []T, text func(T) string) (all []string) {
	for _, item := range items {
		all = append(all, text(item))
	}
	return all
}
