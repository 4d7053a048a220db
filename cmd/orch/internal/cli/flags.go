package cli

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// maxCell is the number of characters after which a table cell is cut on a terminal.
const maxCell = 60

// FormatFlags hold the values of -o and --format. The embedded options are complete once [CheckFormat] has run.
type FormatFlags struct {
	output.Options
	Allowed []string // the values that -o may have; nil is output.Formats
	NoTrunc bool     // do not cut long cells
}

// Register adds the flags -o and --format to cmd, with usual as the default of -o. The command has to call [CheckFormat] itself.
func (f *FormatFlags) Register(cmd *cobra.Command, usual string) {
	if f.Allowed == nil {
		f.Allowed = output.Formats
	}
	cmd.Flags().StringVarP(&f.Format, "output", "o", usual, "print in a `FORMAT`: "+strings.Join(f.Allowed, ", "))
	cmd.Flags().StringVar(&f.Template, "format", "", "print each item with this Go `TEMPLATE` ('{{.Name}}'), or json")
	CompleteFlag(cmd, "output", f.Allowed...)
	CompleteFlag(cmd, "format", "json", "{{json .}}")
}

// WithFormat adds the flags -o and --format to cmd, which prints values of type T, and has them checked before cmd.RunE runs. Usual
// is the default of -o. It returns cmd, whose RunE must be set already.
func WithFormat[T any](env *console.Env, cmd *cobra.Command, f *FormatFlags, usual string) *cobra.Command {
	f.Register(cmd, usual)
	return checkFirst(cmd, func() error { return CheckFormat[T](f, env, cmd) })
}

// WithOutput is like [WithFormat] for a command that prints a stream or a text. It adds only -o, with the values table, json and
// ndjson.
func WithOutput(cmd *cobra.Command, format *string) *cobra.Command {
	formats := []string{"table", "json", "ndjson"}
	cmd.Flags().StringVarP(format, "output", "o", "table", "print in a `FORMAT`: "+strings.Join(formats, ", "))
	CompleteFlag(cmd, "output", formats...)
	return checkFirst(cmd, func() error { return CheckChoice("-o", *format, formats...) })
}

// checkFirst wraps cmd.RunE so that it runs only if check returns nil. PreRunE would be too early: wrappers that are added later
// check the arguments in RunE, and a wrong argument is to be reported first.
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

// CheckFormat returns a usage error if the flags in f are invalid or cannot print a T. Otherwise it fills in the options that depend
// on the terminal, and sets f.Format according to --format.
func CheckFormat[T any](f *FormatFlags, env *console.Env, cmd *cobra.Command) error {
	if err := CheckChoice("-o", f.Format, f.Allowed...); err != nil {
		return err
	}
	f.fitToTerminal(env, cmd)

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

// Destination returns stdout with the format in f, which [CheckFormat] has completed.
func (f *FormatFlags) Destination(env *console.Env, cmd *cobra.Command) output.Destination {
	return output.Destination{To: env.Stdout, Options: f.Options, Explicit: cmd.Flags().Changed("output") || f.Template != ""}
}

// FixedFormat returns the options with which a command prints to stdout in a format that the user cannot choose.
func FixedFormat(env *console.Env, cmd *cobra.Command, format string) output.Options {
	var f FormatFlags
	f.Format = format
	f.fitToTerminal(env, cmd)
	return f.Options
}

func (f *FormatFlags) fitToTerminal(env *console.Env, cmd *cobra.Command) {
	if !f.NoTrunc && env.IsTerminal(env.Stdout) {
		f.MaxCell = maxCell
	}
	f.Colour = wantsColour(env, cmd)
}

// wantsColour reports whether output to stdout is to be coloured, according to --color, NO_COLOR and the terminal.
func wantsColour(env *console.Env, cmd *cobra.Command) bool {
	when, _ := cmd.Flags().GetString("color")
	return when == "always" || when == "auto" && env.Getenv("NO_COLOR") == "" && console.CanRedraw(env, env.Stdout)
}

// CheckChoice returns a usage error that names flag unless value is one of allowed.
func CheckChoice(flag, value string, allowed ...string) error {
	if slices.Contains(allowed, value) {
		return nil
	}
	return exit.Usagef("%s %.80q is none of %s", flag, value, strings.Join(allowed, ", "))
}

// ListFlags hold the flags of a command that prints a list: those for the format, and --quiet, --watch and --filter.
type ListFlags struct {
	FormatFlags
	quiet, Watch bool
	Filters      map[string][]string // the values of --filter, by key
}

// A FilterKey is a key that --filter accepts, with the values that it may have. If Values is nil, any value is accepted.
type FilterKey struct {
	Name   string
	Values []string
}

// WithList is like [WithFormat] for a command that prints a list. It also adds --quiet, --no-trunc, --watch and, if there are keys,
// --filter.
func WithList[T any](env *console.Env, cmd *cobra.Command, l *ListFlags, keys ...FilterKey) *cobra.Command {
	return WithAnyList(cmd, l, func() error { return CheckFormat[T](&l.FormatFlags, env, cmd) }, keys...)
}

// WithAnyList is like [WithList] for a command whose flags decide the type of its items, for which checkFormat calls [CheckFormat].
func WithAnyList(cmd *cobra.Command, l *ListFlags, checkFormat func() error, keys ...FilterKey) *cobra.Command {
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
	l.Register(cmd, "table")
	return checkFirst(cmd, checkFormat) // the format is checked before the filters
}

// ParseFilters parses the KEY=VALUE pairs of --filter, and returns the distinct values of each key. A key or a value that keys does
// not allow is a usage error.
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
	return output.Texts(keys, func(k FilterKey) string { return k.Name })
}

// Matches reports whether got passes a filter with the given values: it is one of them, or there are none.
func Matches(values []string, got string) bool {
	return len(values) == 0 || slices.Contains(values, got)
}

// HasLabels reports whether labels has every label in wanted, each of which is "key" or "key=value".
func HasLabels(labels map[string]string, wanted []string) bool {
	for _, one := range wanted {
		key, value, both := strings.Cut(one, "=")
		if got, ok := labels[key]; !ok || both && got != value {
			return false
		}
	}
	return true
}

// Words converts values of a string type, such as the states of the API, to plain strings.
func Words[T ~string](values ...T) []string {
	return output.Texts(values, func(v T) string { return string(v) })
}

// ProjectFlag adds the flag --project (-p) to cmd, with shell completion, and stores its value in to.
func ProjectFlag(env *console.Env, cmd *cobra.Command, to *string) {
	cmd.Flags().StringVarP(to, "project", "p", "", "all jobs of this `PROJECT` or, with names, its services of these names")
	CompleteFlagNames(env, cmd, "project", ProjectName)
}

// AliasFlags has cmd take each key of aliases as another name of the flag that is its value. The help does not list them.
func AliasFlags(cmd *cobra.Command, aliases map[string]string) {
	cmd.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(cmp.Or(aliases[name], name))
	})
}

// DryRunFlag adds --dry-run to cmd.
func DryRunFlag(cmd *cobra.Command, set *bool) {
	cmd.Flags().BoolVar(set, "dry-run", false, "change nothing, and say what would become of the data")
}

// WithoutDataFlag adds --without-data to cmd.
func WithoutDataFlag(cmd *cobra.Command, set *bool) {
	cmd.Flags().BoolVar(set, "without-data", false, "let tasks start with what their node has, although another has newer data")
}

// WithImageFlag adds the flag --with-image to cmd, which applies together with the flag other.
func WithImageFlag(cmd *cobra.Command, to *[]string, other string) {
	cmd.Flags().StringSliceVar(to, "with-image", nil, "with "+other+": also take back the image of this `SERVICE`, although it has data")
}

// Timeout returns limit, the value of the flag --timeout of cmd, together with whether the user has given it.
func Timeout(cmd *cobra.Command, limit time.Duration) progress.Timeout {
	return progress.Timeout{Limit: limit, Explicit: cmd.Flags().Changed("timeout")}
}
