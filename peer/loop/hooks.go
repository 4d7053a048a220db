package loop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/sanitize"
	"github.com/exitae337/orchestergo/peer/core/effect"
)

// hookOutputLimit is how many trailing bytes of a failed hook's output appear in the error.
const hookOutputLimit = 200

// runHooks executes a task's hook commands in its container, in order, and stops at the first failure. All hooks share one timeout.
func (w *worker) runHooks(ctx context.Context, e effect.RunHooks) error {
	ctx, cancel := context.WithTimeout(ctx, e.Within)
	defer cancel()

	for _, hook := range e.Hooks {
		if err := w.runHook(ctx, e, hook); err != nil {
			return err
		}
	}
	return nil
}

// runHook executes one hook command in the effect's container. It fails unless the command exits with code 0.
func (w *worker) runHook(ctx context.Context, e effect.RunHooks, hook api.Hook) error {
	// Validate the hook here, because jobs are not validated again once they are stored.
	if err := hook.Exec().Validate(); err != nil {
		return err
	}
	program := sanitize.Program(hook.Command)

	var output tailBuffer
	driver := w.state.Drivers[e.Container.Driver]
	exit, err := driver.Exec(ctx, e.Container.ID, hook.Exec(), api.ExecClient{Stdout: &output, Stderr: &output})
	if err != nil {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return fmt.Errorf("%s timed out after %s", program, e.Within)
		}
		return fmt.Errorf("%s: %w", program, err)
	}

	if exit.ExitCode != 0 {
		detail := cmp.Or(exit.Reason, output.String(), "no output")
		return fmt.Errorf("%s exited with code %d: %s", program, exit.ExitCode, detail)
	}
	return nil
}

// A tailBuffer keeps the last hookOutputLimit bytes that are written to it. It is safe for concurrent use.
type tailBuffer struct {
	mu   sync.Mutex
	last []byte
}

func (t *tailBuffer) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.last = append(t.last, outputTail(b)...)
	t.last = outputTail(t.last)
	return len(b), nil
}

// outputTail returns the last hookOutputLimit bytes of the output.
func outputTail(output []byte) []byte {
	if len(output) <= hookOutputLimit {
		return output
	}
	return output[len(output)-hookOutputLimit:]
}

// String returns the retained output as a single line of valid UTF-8.
func (t *tailBuffer) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()

	text := strings.ToValidUTF8(string(t.last), "")
	return strings.Join(strings.Fields(text), " ")
}
