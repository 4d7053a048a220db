package cli

import (
	"cmp"

	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// ProgressFlag adds the flag --progress of Docker Compose. The command has to call [ApplyProgress] itself.
func ProgressFlag(f *pflag.FlagSet, mode *string) {
	f.StringVar(mode, "progress", "", "progress `MODE`: auto, tty, plain, json or quiet; only auto and tty redraw")
}

// ApplyProgress makes env show progress as a [ProgressFlag] or COMPOSE_PROGRESS says. It returns the mode, which builds need too.
func ApplyProgress(env *console.Env, flag string) (string, error) {
	mode := cmp.Or(flag, env.Getenv("COMPOSE_PROGRESS"), "auto")
	if err := CheckChoice("--progress", mode, "auto", "tty", "plain", "quiet", "json"); err != nil {
		return "", err
	}

	env.Quiet = mode == "quiet"
	if mode != "auto" && mode != "tty" {
		StopRedrawing(env)
	}
	return mode, nil
}

// StopRedrawing makes env treat its stderr as a pipe.
func StopRedrawing(env *console.Env) {
	isTerminal := env.IsTerminal
	env.IsTerminal = func(stream any) bool { return stream != env.Stderr && isTerminal(stream) }
}
