package index

import (
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// applyProjectLock takes in the lock of a project, and notes when it came. Of one from the disk, only its writer's time is known.
func (x *Index) applyProjectLock(r gossip.Record, at time.Time) (bool, error) {
	l, err := record.ProjectLockKind.Decode(r)
	if err != nil || !record.Supersedes(r.Stamp, x.ProjectLocks[l.Project]) {
		return false, err
	}
	l.SeenAt = at
	if at.IsZero() {
		l.SeenAt = time.UnixMilli(min(r.Time, x.started.UnixMilli()))
	}
	Own(x.Owned, &x.ProjectLocks)[l.Project] = l
	return true, nil
}
