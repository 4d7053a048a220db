package loop

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// restart begins to restart a task of this node, and returns the task. The loop stops and starts it; until then
// nothing else is done to the slot.
func (p *Loop) restart(k record.SlotKey, epoch uint64) (t api.Task, err error) {
	now := time.Now()
	p.Lock()
	f, err := p.Core.RestartTask(k, epoch, now)
	if err == nil {
		p.queued = append(p.queued, p.carryOut(f))
		t = status.Task(p.Core.World(now), p.Core.Job(k.Job), k)
	}
	p.UnlockAndPut()
	p.Wake()
	return t, err
}
