package replicate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/snapshot"
)

// Verify checks this node's copy of a volume against its checksums, and returns the damaged paths ("." for the
// index). The damage is recorded, so that the next updates repair it. The copy can be updated meanwhile.
//
// Verify stops if progress returns an error. It fails with ErrNoCopy unless the copy is complete.
func (rep *Replicator) Verify(ctx context.Context, volume string, progress func(read, size int64) error) (damaged []string, err error) {
	root, err := rep.openCopy(ctx, volume)
	if err != nil {
		return nil, err
	}
	defer root.Close()

	damagedRecordsBefore := countDamagedRecords(root)
	damaged, err = snapshot.Verify(ctx, root, progress)
	if errors.Is(err, snapshot.ErrIncomplete) {
		return nil, ErrNoCopy
	}
	if errors.Is(err, snapshot.ErrDamaged) {
		// A damaged index is a result of the verification, not a failure.
		damaged = []string{"."}
		err = nil
	}

	if len(damaged) > 0 {
		rep.notify(volume, api.EventVolumeDamaged,
			"checksum mismatch in %d of the copy's files, such as %.200q; fetching them again",
			len(damaged), damaged[0])
	}
	if countDamagedRecords(root) > damagedRecordsBefore {
		rep.notify(volume, api.EventVolumeHistory, "%s", historyDamaged(volume))
	}
	return damaged, err
}

// LostHistory returns a sentence for users if Verify has found damage in the older snapshots of a volume's copy, and otherwise "".
func (rep *Replicator) LostHistory(ctx context.Context, volume string) string {
	root, err := rep.openCopy(ctx, volume)
	if err != nil {
		return ""
	}
	defer root.Close()
	if countDamagedRecords(root) == 0 {
		return ""
	}
	return historyDamaged(volume)
}

func countDamagedRecords(root *os.Root) int {
	n, _ := snapshot.DamagedRecords(root) // snapshot.Verify reports the same error
	return n
}

func historyDamaged(volume string) string {
	return fmt.Sprintf("some snapshots of the copy are damaged and cannot be repaired; to list the remaining snapshots, run: "+
		"orch volume history %s", volume)
}

// Verified returns when Verify last read the copy of a volume to its end, or the zero time.
func (rep *Replicator) Verified(ctx context.Context, volume string) (time.Time, error) {
	root, err := rep.openCopy(ctx, volume)
	if err != nil {
		return time.Time{}, err
	}
	defer root.Close()
	return snapshot.LastVerified(root), nil
}

// Check returns an error unless the copy of a volume is complete and all its known damage is repaired. It is much cheaper than Verify.
func (rep *Replicator) Check(ctx context.Context, volume string) error {
	root, err := rep.openCopy(ctx, volume)
	if err != nil {
		return err
	}
	defer root.Close()

	damaged, err := snapshot.Check(root)
	if err != nil {
		return err
	}
	if len(damaged) > 0 {
		return fmt.Errorf("damaged file %.200q has not been repaired yet", damaged[0])
	}

	snapshotTime, err := snapshot.Time([]*os.Root{root})
	if err != nil {
		return err
	}
	if snapshotTime.IsZero() {
		return ErrNoCopy
	}
	return nil
}

// openCopy opens the copy directory of a volume, or fails with ErrNoCopy. The caller must close it.
func (rep *Replicator) openCopy(ctx context.Context, volume string) (*os.Root, error) {
	root, err := rep.copyRoot(ctx, volume)
	if root == nil && err == nil {
		err = ErrNoCopy
	}
	return root, err
}
