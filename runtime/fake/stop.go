package fake

import (
	"context"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// finish ends c with this code, unless it has ended before. The caller holds d.mu.
func (d *Driver) finish(c *container, code int) bool {
	if c.State == runtime.Exited {
		return false
	}
	if c.timer != nil {
		c.timer.Stop()
	}
	c.State = runtime.Exited
	c.ExitCode = code
	c.Reason = runtime.ExitReason(code)
	c.FinishedAt = time.Now()
	c.Health, c.HealthReport = "", ""
	close(c.ended)
	d.note(Ended, c)
	return true
}

// end ends c with this exit code, unless it has ended before, and notifies the watchers. The caller must not hold d.mu.
func (d *Driver) end(c *container, code int) {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.finish(c, code)
}

// forget removes c from the list. The caller holds d.mu.
func (d *Driver) forget(c *container) {
	delete(d.containers, c.ID)
	d.note(Gone, c)
}

// Remove deletes an exited container.
func (d *Driver) Remove(_ context.Context, id string) error {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.containers[id]
	switch {
	case c == nil:
		return fmt.Errorf("remove %.80q: %w", id, runtime.ErrNotFound)
	case c.State != runtime.Exited:
		return fmt.Errorf("remove %s: it runs; stop it first", id)
	}
	d.forget(c)
	return nil
}

// Stop ends a container after StopTakes, or kills it after grace.
func (d *Driver) Stop(ctx context.Context, id string, grace time.Duration) error {
	d.mu.Lock()
	c := d.containers[id]
	if c == nil {
		d.mu.Unlock()
		return fmt.Errorf("stop %.80q: %w", id, runtime.ErrNotFound)
	}
	over := c.State == runtime.Exited
	if !over {
		d.note(Stopping, c)
	}
	d.mu.Unlock()
	if over {
		return nil
	}
	takes, code := c.behaviour.StopTakes, 128+15
	if takes > grace {
		takes, code = grace, 128+9
	}
	var patience <-chan time.Time // never, if it hangs
	if !c.behaviour.HangStop {
		patience = time.After(takes)
	}
	select {
	case <-c.ended:
	case <-patience:
		d.end(c, code)
	case <-ctx.Done():
		return fmt.Errorf("stop %s: %w", id, ctx.Err())
	}
	return nil
}
