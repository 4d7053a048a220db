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

// An Origin says which data a copy has. The zero value means that the copy may follow any primary.
type Origin struct {
	Tenure       string    // see copyState
	TakenAt      time.Time // the data was the same from this time until SnapshotTime
	SnapshotTime time.Time
}

// OriginOf returns the origin of this node's copy of a volume.
func (rep *Replicator) OriginOf(ctx context.Context, volume string) (origin Origin, err error) {
	err = rep.withParent(ctx, volume, func(parent *paths.Parent) error {
		state, err := loadCopyState(parent)
		if err != nil || state.Unproven || state.SentIn != 0 {
			return err // the copy is a former primary, and has not followed the present one yet
		}

		return withRoot(parent.Root, parent.Sibling(copyDir), func(root *os.Root) error {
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

// IsBehind reports whether this node's volume does not descend from a copy, although nobody has chosen it over the copy.
func (rep *Replicator) IsBehind(ctx context.Context, volume string, volumeCopy Origin) (isBehind bool, err error) {
	state := copyState{Tenure: volumeCopy.Tenure}
	if volumeCopy.SnapshotTime.IsZero() || state.mustFollowPrimary(rep.volumeInfo(volume)) {
		return false, nil
	}

	err = rep.withParent(ctx, volume, func(parent *paths.Parent) error {
		timeline, err := ancestry.LoadTimeline(parent)
		isBehind = !admission{timeline: timeline, takenAt: volumeCopy.TakenAt, snapshotTime: volumeCopy.SnapshotTime}.isSafeToOverwrite(state)
		return err
	})
	return isBehind, err
}
