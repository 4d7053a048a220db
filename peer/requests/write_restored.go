package requests

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes"
)

// endWaitForRestore lets the tasks of a job that has just been written start without the data that a restored cluster waits for,
// if the write accepts other data.
func (rq *Requests) endWaitForRestore(ctx context.Context, name string, o api.WriteOptions) error {
	acceptsOtherData := o.Refusal([]api.Warning{{Code: api.WarnOtherData}}) == nil
	if !acceptsOtherData {
		return nil
	}

	w := rq.state.View()
	waiting := volumes.SlotsAwaitingRestore(w, w.Job(name))
	if len(waiting) == 0 {
		return nil
	}
	for _, slot := range waiting {
		if err := w.CheckMove(api.CallerOf(ctx), slot); err != nil {
			return err
		}
	}

	giveUp := func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.GiveUpAwaited(waiting, now)
	}
	_, err := rq.state.WriteRecords(ctx, "the volumes of "+name, giveUp, record.PinPrefix, record.VolumePrefix)
	return err
}
