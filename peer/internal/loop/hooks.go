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

// runHooks runs the hooks of a task until one fails.
func (w *worker) runHooks(ctx context.Context, e effect.RunHooks) error {
	ctx, cancel := context.WithTimeout(ctx, e.Within)
	defer cancel()

	d := w.state.Drivers[e.Container.Driver]
	for _, h := range e.Hooks {
		if err := h.Exec().Validate(); err != nil { // stored jobs are not validated again
			return err
		}

		var out tail
		end, err := d.Exec(ctx, e.Container.ID, h.Exec(), api.ExecClient{Stdout: &out, Stderr: &out})
		switch {
		case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
			return fmt.Errorf("%.80s timed out after %s", h.Command[0], e.Within)
		case err != nil:
			return fmt.Errorf("%.80s: %w", h.Command[0], err)
		case end.ExitCode != 0:
			return fmt.Errorf("%.80s exited with code %d: %s", h.Command[0], end.ExitCode, cmp.Or(end.Reason, out.String(), "no output"))
		}
	}
	return nil
}

// A tail keeps the last hookOutputLimit bytes that are written to it. It is safe for concurrent use.
type tail struct {
	mu   sync.Mutex
	last []byte
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = append(t.last, b[max(0, len(b)-hookOutputLimit):]...)
	t.last = t.last[max(0, len(t.last)-hookOutputLimit):]
	return len(b), nil
}

// String returns what t has kept, as one line.
func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(strings.Fields(strings.ToValidUTF8(string(t.last), "")), " ")
}
