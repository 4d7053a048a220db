package preview

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// This file tells users how to restore the copies that a lower number deletes. The primary decides only after the write which copies
// stay, and which it sets aside instead. So the restore commands are printed afterwards, for the data that the nodes list as deleted.

// endedCopiesWait limits how long a command waits for that decision. The primary first verifies the copies that stay, which can take long.
const endedCopiesWait = 10 * time.Second

// EndedCopies has the volumes whose number of copies a command lowers. The zero value and nil have none.
type EndedCopies struct {
	volumes []loweredVolume
}

// A loweredVolume is a volume before its number of copies is lowered.
type loweredVolume struct {
	Deletion
	copies []api.VolumeCopy
}

// describeEndedCopies prints whether the copies of a volume can be restored after their number is lowered.
func describeEndedCopies(ctx context.Context, report output.Reporter, c console.Client, volume string, f Flags) {
	deletion := PlanDeletion(ctx, c, volume)
	entries, _ := c.Volume(ctx, volume) // the write that follows reports a broken connection
	copies := slices.DeleteFunc(entries, func(entry api.VolumeCopy) bool { return !entry.Copy })
	if f.DryRun {
		deletion.Preview(report, copies)
		return
	}

	if len(deletion.Warn(report, copies)) == 0 {
		return
	}
	report.Notef("Deleted copies of %s can be restored for 24 hours. To list them: orch volume ls --deleted", volume)

	isThisVolume := func(v loweredVolume) bool { return v.volume == volume } // jobs can share a volume
	if f.Ended != nil && !slices.ContainsFunc(f.Ended.volumes, isThisVolume) {
		f.Ended.volumes = append(f.Ended.volumes, loweredVolume{deletion, copies})
	}
}

// Report waits briefly until the surplus copies are deleted, and prints how to restore each of them.
func (e *EndedCopies) Report(ctx context.Context, report output.Reporter, c console.Client) {
	if e == nil || len(e.volumes) == 0 {
		return
	}

	waitCtx, cancel := context.WithTimeout(ctx, endedCopiesWait)
	defer cancel()
	for _, v := range e.volumes {
		for !v.hasLostCopy(waitCtx, c) && waitCtx.Err() == nil {
			timing.Sleep(waitCtx, 250*time.Millisecond)
		}
	}

	kept := listDeletedBriefly(ctx, c)
	for _, v := range e.volumes {
		isNotKept := func(entry api.VolumeCopy) bool {
			plan := v.planFor(entry)
			isListed := slices.ContainsFunc(kept, func(deleted api.DeletedVolume) bool { return deleted.Name == plan.Name })
			return !isListed || plan.Outcome != api.DeletionRestorable
		}
		v.Deletion.Report(report, slices.DeleteFunc(v.copies, isNotKept))
	}
}

// hasLostCopy reports whether one of the copies is known to be removed. The primary removes all surplus copies at once.
func (v loweredVolume) hasLostCopy(ctx context.Context, c console.Client) bool {
	current, err := c.Volume(ctx, v.volume)
	return err == nil && slices.ContainsFunc(v.copies, func(former api.VolumeCopy) bool {
		return !slices.ContainsFunc(current, func(entry api.VolumeCopy) bool { return entry.Engine == former.Engine })
	})
}
