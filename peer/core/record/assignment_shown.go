package record

import (
	"cmp"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// This file has the exit code and the restart count that users see. No decision depends on them.

// ShownExitCode returns the exit code of the task's program, or nil if it has not exited or the code is unknown. A batch task that did not
// complete never has the code 0, which a program also returns when it is told to stop, and which clients would take for success.
func (a *Assignment) ShownExitCode(isBatch bool) *int {
	code := cmp.Or(a.StopCode, a.ExitCode)
	if code == nil || a.State == api.Running {
		return nil
	}
	if *code == 0 && isBatch && a.State != api.Complete {
		return nil
	}
	return code
}

// TotalRestarts returns how often the task was restarted, in this attempt and earlier ones.
func (a *Assignment) TotalRestarts() int { return a.EarlierRestarts + a.Restarts }

// RestartsFor returns the restart count with which the slot's next attempt begins, given its template hash. As in Docker, a new
// version and a start after a stop begin at 0. The new attempt is itself a restart if this one's program has exited.
func (a *Assignment) RestartsFor(hash string) int {
	if a.Hash != hash || a.ReasonKind == reason.KindNotWanted {
		return 0
	}

	failedAfterStart := a.State == api.Failed && !a.StartedAt.IsZero()
	if failedAfterStart || a.ExitCode != nil {
		return a.TotalRestarts() + 1
	}
	return a.TotalRestarts()
}
