package replicate

// This file predicts [ErrNewer] before a task starts. It reads no data, so it takes no longer for a large volume.

import (
	"context"
	"os"
	"time"

	"github.com/exitae337/orchestergo/peer/volumes/internal/ancestry"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// An Origin says which data a replica has. The zero value means that the replica may follow any primary.
type Origin struct {
	Tenure       string    // see replicaState
	TakenAt      time.Time // the data was the same from this time until SnapshotTime
	SnapshotTime time.Time
}

// OriginOf returns the origin of this node's replica of a volume.
func (rep *Replicator) OriginOf(ctx context.Context, volume string) (origin Origin, err error) {
	err = rep.withParent(ctx, volume, func(parent *paths.Parent) error {
		state, err := loadReplicaState(parent)
		if err != nil || state.Unproven || state.SentIn != 0 {
			return err // the replica is a former primary, and has not followed the present one yet
		}

		return withRoot(parent.Root, parent.Sibling(replicaDir), func(root *os.Root) error {
			snapshotTime, err := snapshot.Time([]*os.Root{root})
			if err != nil || snapshotTime.IsZero() || state.Cleared.Equal(snapshotTime) {
				return err
			}

			takenAt, err := snapshot.TakenAt(root)
			origin = Origin{Tenure: state.Tenure, TakenAt: takenAt, SnapshotTime: snapshotTime}
			return err
		})
	})
	return origin, err
}

// IsBehind reports whether this node's volume does not descend from a replica, although nobody has chosen it over the replica.
func (rep *Replicator) IsBehind(ctx context.Context, volume string, replica Origin) (isBehind bool, err error) {
	state := replicaState{Tenure: replica.Tenure}
	if replica.SnapshotTime.IsZero() || state.mustFollowPrimary(rep.volumeInfo(volume)) {
		return false, nil
	}

	err = rep.withParent(ctx, volume, func(parent *paths.Parent) error {
		timeline, err := ancestry.LoadTimeline(parent)
		isBehind = !admission{timeline: timeline, takenAt: replica.TakenAt, snapshotTime: replica.SnapshotTime}.isSafeToOverwrite(state)
		return err
	})
	return isBehind, err
}
