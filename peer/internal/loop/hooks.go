package loop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/effect"
)

// hookOutputLimit is how many trailing bytes of a failed hook's output appear in the error.
const hookOutputLimit = 200

// runHooks executes a task's hook commands in its container, in order, and stops at the first failure. All hooks share one timeout.
func (w *worker) runHooks(ctx context.Context, e effect.RunHooks) error {
	ctx, cancel := context.WithTimeout(ctx, e.Within)
	defer cancel()

	driver := w.state.Drivers[e.Container.Driver]
	for _, hook := range e.Hooks {
		// Validate the hook here, because jobs are not validated again once they are stored.
		if err := hook.Exec().Validate(); err != nil {
			return err
		}

		var out tailBuffer
		exit, err := driver.Exec(ctx, e.Container.ID, hook.Exec(), api.ExecClient{Stdout: &out, Stderr: &out})
		switch {
		case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
			return fmt.Errorf("%.80s timed out after %s", hook.Command[0], e.Within)
		case err != nil:
			return fmt.Errorf("%.80s: %w", hook.Command[0], err)
		case exit.ExitCode != 0:
			return fmt.Errorf("%.80s exited with code %d: %s", hook.Command[0], exit.ExitCode, cmp.Or(exit.Reason, out.String(), "no output"))
		}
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
	t.last = append(t.last, b[max(0, len(b)-hookOutputLimit):]...)
	t.last = t.last[max(0, len(t.last)-hookOutputLimit):]
	return len(b), nil
}

// String returns the retained output as a single line of valid UTF-8.
func (t *tailBuffer) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(strings.Fields(strings.ToValidUTF8(string(t.last), "")), " ")
}
