package console

import (
	"bufio"
	"context"
	"io"
	"os"
	"regexp"
	"strings"

	"golang.org/x/term"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// Report returns the printer for the notes, warnings and hints of a command, which go to stderr.
func (env *Env) Report() output.Reporter { return output.ReportTo(env.Stderr) }

// ReportOnce is like [Env.Report], but leaves out a message that it has printed before.
func (env *Env) ReportOnce() output.Reporter {
	return func(m output.Message) {
		if _, repeated := env.shared().reported.LoadOrStore(m, true); !repeated {
			env.Report()(m)
		}
	}
}

// Confirm asks the user at the terminal a question, and returns nil if the answer is yes.
func Confirm(ctx context.Context, env *Env, question string) error {
	env.AnnounceContext()
	output.Prompt(env.Stderr, question+" [y/N] ")
	answered := make(chan string, 1)
	go func() {
		answer, _ := bufio.NewReader(env.Stdin).ReadString('\n') // without an answer, it is no
		answered <- strings.ToLower(strings.TrimSpace(answer))
	}()
	select {
	case <-ctx.Done(): // the goroutine ends with the process
		return ctx.Err()
	case answer := <-answered:
		if answer != "y" && answer != "yes" {
			return exit.Status(exit.Refused)
		}
		return nil
	}
}

// ReadHidden prompts for a line on terminal, and reads it without echo.
func ReadHidden(env *Env, terminal *os.File, prompt string) ([]byte, error) {
	output.Prompt(env.Stderr, prompt)
	defer output.Verbatim(env.Stderr, "\n") // the Enter key has no echo either
	return term.ReadPassword(int(terminal.Fd()))
}

// CanRedraw reports whether stream is a terminal that can move the cursor.
func CanRedraw(env *Env, stream any) bool {
	return env.IsTerminal(stream) && env.Getenv("TERM") != "dumb"
}

// AddFlagToHints inserts flag wherever a message on stderr has one of the named orch commands.
func (env *Env) AddFlagToHints(flag string, names []string) {
	if env.hints != nil {
		return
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

// A hintWriter adds a flag to the orch commands in the messages that are written to it.
type hintWriter struct {
	to       io.Writer
	commands *regexp.Regexp
	flag     string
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
