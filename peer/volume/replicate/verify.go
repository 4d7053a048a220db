package replicate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
)

// Verify reads this node's copy of a volume against its checksums, and returns the paths of the files that differ, or "." if
// the list of its files is damaged. The damage is noted with the copy, so that the next updates repair it. The copy can be brought
// up to date meanwhile. Verify ends with the error of progress, which it tells how many bytes it has read. It fails with ErrNoCopy
// unless the copy is whole.
func (c *Copies) Verify(ctx context.Context, volume string, progress func(read, size int64) error) (damaged []string, err error) {
	root, err := c.openReplica(ctx, volume)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	lostBefore := lostHistory(root)
	damaged, err = snapshot.Verify(ctx, root, progress)
	switch {
	case errors.Is(err, snapshot.ErrIncomplete):
		return nil, ErrNoCopy
	case errors.Is(err, snapshot.ErrDamaged):
		damaged, err = []string{"."}, nil
	}
	if len(damaged) > 0 {
		c.notify(volume, api.EventVolumeDamaged, "its copy differs from the checksums in %d of its files, such as %.200q: these are fetched again", len(damaged), damaged[0])
	}
	if lostHistory(root) > lostBefore {
		c.notify(volume, api.EventVolumeHistory, "%s", historyDamaged(volume))
	}
	return damaged, err
}

// LostHistory returns a sentence if Verify has found damage in the history of the copy of a volume, and otherwise "".
func (c *Copies) LostHistory(ctx context.Context, volume string) string {
	root, err := c.openReplica(ctx, volume)
	if err != nil {
		return ""
	}
	defer root.Close()
	if lostHistory(root) == 0 {
		return ""
	}
	return historyDamaged(volume)
}

func lostHistory(root *os.Root) int {
	n, _ := snapshot.DamagedRecords(root) // store.Verify fails with that error
	return n
}

func historyDamaged(volume string) string {
	return fmt.Sprintf("a part of the history of its copy is damaged, and cannot be fetched again: orch volume history %s lists the moments that remain", volume)
}

// Verified returns when Verify last got to the end of the copy of a volume, or zero.
func (c *Copies) Verified(ctx context.Context, volume string) (time.Time, error) {
	root, err := c.openReplica(ctx, volume)
	if err != nil {
		return time.Time{}, err
	}
	defer root.Close()
	return snapshot.Verified(root), nil
}

// Check returns an error unless the copy of a volume is whole, and all damage that is known has been repaired. It is quick.
func (c *Copies) Check(ctx context.Context, volume string) error {
	root, err := c.openReplica(ctx, volume)
	if err != nil {
		return err
	}
	defer root.Close()
	damaged, err := snapshot.Check(root)
	if err != nil {
		return err
	}
	if len(damaged) > 0 {
		return fmt.Errorf("%.200q has not been fetched again yet", damaged[0])
	}
	at, err := snapshot.Time([]*os.Root{root})
	if err == nil && at.IsZero() {
		err = ErrNoCopy
	}
	return err
}

// openReplica opens the directory with the copy of a volume, or fails with ErrNoCopy.
func (c *Copies) openReplica(ctx context.Context, volume string) (*os.Root, error) {
	root, err := c.root(ctx, volume)
	if root == nil && err == nil {
		err = ErrNoCopy
	}
	return root, err
}
