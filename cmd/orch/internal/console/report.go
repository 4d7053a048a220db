package console

import (
	"bufio"
	"context"
	"os"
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

// CanAsk reports whether a user would see a question and can answer it. A script that a user starts inherits the terminal as its
// input, and would seem to hang if it has redirected the question.
func CanAsk(env *Env) bool { return env.IsTerminal(env.Stdin) && env.IsTerminal(env.Stderr) }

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
