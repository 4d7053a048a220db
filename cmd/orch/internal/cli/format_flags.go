package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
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
	cmd.Flags().StringVarP(&f.Format, "output", "o", usual, "output `FORMAT`: "+strings.Join(f.Allowed, ", "))
	cmd.Flags().StringVar(&f.Template, "format", "", "Go `TEMPLATE` for each item ('{{.Name}}'), or json")
	CompleteFlag(cmd, "output", f.Allowed...)
	CompleteFlag(cmd, "format", "json", "{{json .}}")
}

// WithFormat adds the flags -o and --format to cmd, which prints values of type T, and makes their check its PreRunE. Usual is the
// default of -o. It returns cmd.
func WithFormat[T any](env *console.Env, cmd *cobra.Command, f *FormatFlags, usual string) *cobra.Command {
	f.Register(cmd, usual)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return CheckFormat[T](f, env, cmd) }
	return cmd
}

var streamFormats = []string{"table", "json", "ndjson"}

// OutputFlag adds only -o to cmd, which prints a stream or a text. The command has to call [CheckOutput] itself.
func OutputFlag(cmd *cobra.Command, format *string) {
	cmd.Flags().StringVarP(format, "output", "o", "table", "output `FORMAT`: "+strings.Join(streamFormats, ", "))
	CompleteFlag(cmd, "output", streamFormats...)
}

// CheckOutput returns a usage error if the value of an [OutputFlag] is invalid.
func CheckOutput(format string) error { return CheckChoice("-o", format, streamFormats...) }

// WithOutput is like [WithFormat] for an [OutputFlag].
func WithOutput(cmd *cobra.Command, format *string) *cobra.Command {
	OutputFlag(cmd, format)
	cmd.PreRunE = func(*cobra.Command, []string) error { return CheckOutput(*format) }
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
		return exit.Usagef("-o and --format cannot be used together")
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
