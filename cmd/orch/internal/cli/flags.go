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

// CheckChoice returns a usage error that names flag unless value is one of allowed.
func CheckChoice(flag, value string, allowed ...string) error {
	if slices.Contains(allowed, value) {
		return nil
	}
	return exit.Usagef("invalid %s %.80q: must be one of %s", flag, value, strings.Join(allowed, ", "))
}

// Words converts values of a string type, such as the states of the API, to plain strings.
func Words[T ~string](values ...T) []string {
	return output.Texts(values, func(v T) string { return string(v) })
}

// ProjectFlag adds the flag --project (-p) to cmd, with shell completion, and stores its value in to.
func ProjectFlag(env *console.Env, cmd *cobra.Command, to *string) {
	cmd.Flags().StringVarP(to, "project", "p", "", "select all jobs of this `PROJECT`, or only its named services")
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
	cmd.Flags().BoolVar(set, "dry-run", false, "show what would happen to the data, without making changes")
}

// WithoutDataFlag adds --without-data to cmd.
func WithoutDataFlag(cmd *cobra.Command, set *bool) {
	cmd.Flags().BoolVar(set, "without-data", false, "let tasks start without their newest data, using whatever their node has")
}

// WithImageFlag adds the flag --with-image to cmd, which applies together with the flag other.
func WithImageFlag(cmd *cobra.Command, to *[]string, other string) {
	cmd.Flags().StringSliceVar(to, "with-image", nil, "with "+other+": also roll back the image of this `SERVICE`, even if it has data")
}

// Timeout returns limit, the value of the flag --timeout of cmd, together with whether the user has given it.
func Timeout(cmd *cobra.Command, limit time.Duration) progress.Timeout {
	return progress.Timeout{Limit: limit, Explicit: cmd.Flags().Changed("timeout")}
}
