package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// ListFlags hold the flags of a command that prints a list: those for the format, and --quiet, --watch and --filter.
type ListFlags struct {
	FormatFlags
	quiet, Watch bool
	Filters      map[string][]string // the values of --filter, by key

	keys     []FilterKey
	unparsed []string // the values of --filter as they were given
}

// A FilterKey is a key that --filter accepts, with the values that it may have. If Values is nil, any value is accepted.
type FilterKey struct {
	Name   string
	Values []string
}

// RegisterList adds the flags of a list to cmd: those for the format, --quiet, --no-trunc, --watch and, if there are keys, --filter.
// The command has to call [CheckList] itself.
func (l *ListFlags) RegisterList(cmd *cobra.Command, keys ...FilterKey) {
	f := cmd.Flags()
	f.BoolVarP(&l.quiet, "quiet", "q", false, "print only names (same as -o name)")
	f.BoolVar(&l.NoTrunc, "no-trunc", false, "do not truncate output")
	f.BoolVarP(&l.Watch, "watch", "w", false, "update the list every second until Ctrl-C; if stdout is not a terminal, print only changes")

	l.keys = keys
	if len(keys) > 0 {
		names := namesOfKeys(keys)
		f.StringArrayVarP(&l.unparsed, "filter", "f", nil, "show only items with `KEY=VALUE`; keys: "+strings.Join(names, ", "))
		CompleteFlag(cmd, "filter", strings.Split(strings.Join(names, "= ")+"=", " ")...)
	}
	l.Register(cmd, "table")
}

// CheckList is [CheckFormat] for the flags of a list. It also sets l.Filters.
func CheckList[T any](l *ListFlags, env *console.Env, cmd *cobra.Command) (err error) {
	if err := CheckFormat[T](&l.FormatFlags, env, cmd); err != nil {
		return err
	}

	if l.quiet {
		if cmd.Flags().Changed("output") && l.Format != "name" || l.Template != "" {
			return exit.Usagef("-q cannot be used with another output format")
		}
		l.Format = "name"
	}
	if l.Watch && l.Format == "json" {
		return exit.Usagef("-w and -o json cannot be used together; use -o ndjson to stream JSON")
	}

	l.Filters, err = ParseFilters(l.unparsed, l.keys)
	return err
}

// WithList is like [WithFormat] for a command that prints a list. Keys are those of --filter.
func WithList[T any](env *console.Env, cmd *cobra.Command, l *ListFlags, keys ...FilterKey) *cobra.Command {
	l.RegisterList(cmd, keys...)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return CheckList[T](l, env, cmd) }
	return cmd
}

// ParseFilters parses the KEY=VALUE pairs of --filter, and returns the distinct values of each key. A key or a value that keys does
// not allow is a usage error.
func ParseFilters(filters []string, keys []FilterKey) (map[string][]string, error) {
	m := map[string][]string{}
	for _, f := range filters {
		key, value, ok := strings.Cut(f, "=")
		if !ok || value == "" {
			return nil, exit.Usagef("invalid filter %.80q: expected KEY=VALUE", f)
		}
		i := slices.IndexFunc(keys, func(k FilterKey) bool { return k.Name == key })
		if i < 0 {
			return nil, exit.Usagef("invalid filter %.80q: must be one of %s", key, strings.Join(namesOfKeys(keys), ", "))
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
