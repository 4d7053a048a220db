package console

import (
	"io"
	"regexp"
	"strings"

	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// AddFlagToHints inserts flag wherever a message on stderr has one of the named orch commands.
func (env *Env) AddFlagToHints(flag string, names []string) {
	commands := regexp.MustCompile(`(^|[\s(])orch (` + strings.Join(names, "|") + `)\b`)
	env.rewriteHints().cluster = insertion{commands: commands, after: "orch ", flags: flag}
}

// AddComposeFlagsToHints inserts flags wherever a message on stderr has "orch compose" and one of the given words.
func (env *Env) AddComposeFlagsToHints(flags string, words []string) {
	commands := regexp.MustCompile(`(^|[\s(])orch compose (` + strings.Join(words, "|") + `)\b`)
	env.rewriteHints().project = insertion{commands: commands, after: "compose ", flags: flags}
}

// rewriteHints returns the writer that rewrites the hints on stderr, and installs it on first use.
func (env *Env) rewriteHints() *hintWriter {
	if env.hints != nil {
		return env.hints
	}

	env.hints = &hintWriter{to: env.Stderr}
	env.Stderr = env.hints

	isTerminal := env.IsTerminal
	env.IsTerminal = func(stream any) bool {
		if w, ok := stream.(*hintWriter); ok {
			stream = w.to
		}
		return isTerminal(stream)
	}
	return env.hints
}

// An insertion adds flags to the commands that match a pattern. The zero value changes nothing.
type insertion struct {
	commands *regexp.Regexp
	after    string // the word of the command that the flags follow
	flags    string
}

func (in insertion) apply(line string) string {
	if in.commands == nil {
		return line
	}
	return in.commands.ReplaceAllStringFunc(line, func(command string) string {
		return strings.Replace(command, in.after, in.after+in.flags+" ", 1)
	})
}

// A hintWriter adds flags to the orch commands in the messages that are written to it.
type hintWriter struct {
	to      io.Writer
	project insertion
	cluster insertion
}

func (w *hintWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.to, w.rewrite(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Width implements the method that [output.Width] uses.
func (w *hintWriter) Width() int { return output.Width(w.to) }

func (w *hintWriter) rewrite(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		isJSON := strings.HasPrefix(line, "{")
		isTaskOutput := strings.Contains(line, "  | ")
		if !isJSON && !isTaskOutput {
			line = w.project.apply(line) // first, because the cluster's flag separates "orch" from "compose"
			line = w.cluster.apply(line)
		}
		out.WriteString(line)
	}
	return out.String()
}

// WithTarget returns text, which is meant for stdout, with the changes that [Env.AddFlagToHints] makes on stderr.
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
