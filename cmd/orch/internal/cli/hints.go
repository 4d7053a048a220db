package cli

import (
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
)

// A command in a hint has to work when it is pasted: with the user's flags, and on the same cluster.

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// ShellWord returns word as one has to type it in a shell.
func ShellWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return ssh.Quote(word)
}

// CommandLine returns the command line of cmd with other arguments. It repeats the values of the flags, so these must not be secret.
func CommandLine(cmd *cobra.Command, args ...string) string {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		switch {
		case !f.Changed:
		case f.Value.Type() == "bool" && f.Value.String() == "true":
			args = append(args, "--"+f.Name)
		default:
			args = append(args, Texts(valuesOf(f), func(value string) string { return "--" + f.Name + "=" + value })...)
		}
	})
	return cmd.CommandPath() + " " + strings.Join(Texts(args, ShellWord), " ")
}

func valuesOf(f *pflag.Flag) []string {
	if list, ok := f.Value.(pflag.SliceValue); ok {
		return list.GetSlice()
	}
	return []string{f.Value.String()}
}

// A hintWriter adds a flag to the orch commands in the messages that are written to it.
type hintWriter struct {
	to       io.Writer
	commands *regexp.Regexp
	flag     string
}

// KeepTargetInHints has each command that is named on stderr repeat the --context or --api of cmd. Hints come from many places, and also
// from nodes, which do not know how the user has chosen the cluster.
func KeepTargetInHints(env *Env, cmd *cobra.Command) {
	var flag string
	for _, name := range []string{"api", "context"} {
		if f := cmd.Flags().Lookup(name); f != nil && f.Changed && f == cmd.Root().PersistentFlags().Lookup(name) {
			flag = "--" + name + " " + ShellWord(strings.Join(valuesOf(f), ","))
		}
	}
	if flag == "" || env.hints != nil || isForThisMachine(cmd) {
		return
	}

	var names []string
	for _, c := range cmd.Root().Commands() {
		// Hints name these commands for use on a node, or without a cluster.
		isLocal := slices.Contains([]string{"check", "context", "help", "image", "install", "leave", "token", "version"}, c.Name())
		if !isLocal && !isForThisMachine(c) {
			names = append(names, c.Name())
		}
	}

	commands := regexp.MustCompile(`(^|[\s(])orch (` + strings.Join(names, "|") + `)\b`)
	env.hints = &hintWriter{to: env.Stderr, commands: commands, flag: flag}
	env.Stderr = env.hints

	isTerminal := env.IsTerminal
	env.IsTerminal = func(stream any) bool {
		if w, ok := stream.(*hintWriter); ok {
			stream = w.to
		}
		return isTerminal(stream)
	}
}

func (w *hintWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.to, w.rewrite(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (w *hintWriter) rewrite(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		isJSON := strings.HasPrefix(line, "{")
		isTaskOutput := strings.Contains(line, "  | ")
		if !isJSON && !isTaskOutput {
			line = w.commands.ReplaceAllStringFunc(line, func(command string) string {
				return strings.Replace(command, "orch ", "orch "+w.flag+" ", 1)
			})
		}
		out.WriteString(line)
	}
	return out.String()
}

// WithTarget returns text, which is meant for stdout, with the changes that [KeepTargetInHints] makes on stderr.
func (env *Env) WithTarget(text string) string {
	if env.hints == nil {
		return text
	}
	return env.hints.rewrite(text)
}

// RawStderr returns stderr for the output of other programs, which has to pass unchanged.
func (env *Env) RawStderr() io.Writer {
	if w, ok := env.Stderr.(*hintWriter); ok {
		return w.to
	}
	return env.Stderr
}
