package progress

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// roomCheckEvery limits how often a roomWatch lists all tasks of the cluster.
const roomCheckEvery = time.Second

// A roomWatch notices that tasks are moving to free capacity. Unlike batch tasks, moves end soon, so a command waits for them.
type roomWatch struct {
	checkedAt time.Time
	movedAt   time.Time // when a task was last seen moving while another awaited room
	activeAt  time.Time // when a task last awaited the room of such a move
}

// isActive reports whether moves are freeing capacity for the job, or for a task that is ahead of it.
func (r *roomWatch) isActive(ctx context.Context, j *Job, s Status) (bool, error) {
	// The cluster makes room for one task at a time, so one of several jobs may have to wait for its turn.
	mayBeNext := j.Short && slices.ContainsFunc(s.Tasks, s.isRefused)
	mayGetRoom := mayBeNext || slices.ContainsFunc(s.Tasks, awaitsRoom)
	if mayGetRoom && j.Now().Sub(r.checkedAt) >= roomCheckEvery {
		all, err := j.Service.Tasks(ctx, api.TaskFilter{})
		if err != nil {
			return false, err
		}
		r.note(all, j.Now())
	}
	return j.Now().Sub(r.activeAt) < replanWait, nil
}

// note records what the tasks of the cluster are doing.
func (r *roomWatch) note(all []api.Task, now time.Time) {
	r.checkedAt = now
	if !slices.ContainsFunc(all, awaitsRoom) {
		return
	}

	isMoving := func(t api.Task) bool { return t.MayRun() && t.Serving != nil && t.Serving.Node != t.Node }
	if slices.ContainsFunc(all, isMoving) {
		r.movedAt = now
	}

	// After a move, its old instance still has to stop.
	if now.Sub(r.movedAt) < roomWait {
		r.activeAt = now
	}
}
