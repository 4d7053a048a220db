package fake

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// Stats says that each of the containers that still runs uses the memory of its [Behaviour], and nothing else.
func (d *Driver) Stats(ctx context.Context, running []runtime.Container) (map[string]runtime.Stats, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	out := map[string]runtime.Stats{}
	for _, r := range running {
		if c := d.containers[r.ID]; c != nil && c.State == runtime.Running {
			busy := time.Duration(c.behaviour.CPUs.Cores() * float64(time.Since(c.StartedAt)))
			out[r.ID] = runtime.Stats{At: time.Now(), CPU: busy, Memory: c.behaviour.Memory}
		}
	}
	return out, ctx.Err()
}
