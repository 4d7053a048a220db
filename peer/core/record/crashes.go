package record

import (
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// crashGap is the longest time between two crashes of one series: [SteadyAfter] plus the longest restart delay.
const crashGap = SteadyAfter + 5*time.Minute

// relapseGap is the longest time between two crashes for a task to count as crashing repeatedly. It amounts to four crashes in a day.
const relapseGap = 8 * time.Hour

// Crashes describes a task's latest series of unexpected exits and failed starts. A series continues across restarts and moves to other
// nodes, as long as the job keeps its template. Restarts with other causes, such as a reboot, do not count. Only alerts use this data.
type Crashes struct {
	Count int       `json:"count"`
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	Ran   bool      `json:"ran,omitempty"` // the program had started before the last crash, so that it may have logs

	ExitCode int  `json:"exit_code,omitempty"` // of the last crash; 0 if it is not known
	OOM      bool `json:"oom,omitempty"`       // the last crash was for lack of memory

	// RestartedAt is the task's first start after a crash. It is before Last while the task has not started since.
	RestartedAt time.Time `json:"restarted_at,omitzero"`
	// Uptime is how long the task has lately run between two crashes of the series. A longer run counts half as much with each crash.
	Uptime time.Duration `json:"uptime,omitempty"`

	// Relapses counts the failures that came after the task had run steadily since a crash. It outlasts a series.
	Relapses int `json:"relapses,omitempty"`
	// LongestGap is the longest time between a relapse and the crash before it.
	LongestGap time.Duration `json:"longest_gap,omitempty"`
}

// NoteCrash adds a crash to the assignment's current series, or starts a new series if the last crash was long ago. The container may be
// nil.
func (a *Assignment) NoteCrash(now time.Time, container *runtime.Container) {
	exited := container != nil && container.State == runtime.Exited
	if exited && container.Interrupted {
		return // a restart of the host or the engine is not a crash
	}

	crashes := &a.Crashes
	crashes.Ran = !a.StartedAt.IsZero()
	if exited {
		crashes.ExitCode = max(container.ExitCode, 0)
		crashes.OOM = KilledForMemory(container)
	} else {
		crashes.ExitCode = 0
		crashes.OOM = false
	}

	sinceLastCrash := now.Sub(crashes.Last).Abs()
	if crashes.Count > 0 && sinceLastCrash <= crashGap {
		crashes.Count++
		crashes.Uptime = max(crashes.Uptime/2, crashes.runningFor(now))
	} else {
		crashes.Count = 1
		crashes.Uptime = 0
		crashes.First = now.UTC()
	}
	crashes.Last = now.UTC()
	crashes.updateRelapses(sinceLastCrash)
}

// NoteStart records when the task first runs after a crash.
func (c *Crashes) NoteStart(now time.Time) {
	if c.Count > 0 && c.RestartedAt.Before(c.Last) {
		c.RestartedAt = now.UTC()
	}
}

// runningFor returns the time since the task's first start after its last crash, or 0 if there was none.
func (c *Crashes) runningFor(now time.Time) time.Duration {
	if c.RestartedAt.Before(c.Last) {
		return 0
	}
	return now.Sub(c.RestartedAt)
}

// updateRelapses counts relapses: crashes of a task that seemed to have recovered. gap is the time since the previous
// crash. A very long gap resets the count.
func (c *Crashes) updateRelapses(gap time.Duration) {
	if gap > relapseGap {
		c.Relapses = 0
		c.LongestGap = 0
		return
	}

	// Many workers exit periodically on purpose, in order to be restarted.
	if c.ExitCode == 0 {
		return
	}

	if gap >= SteadyAfter {
		c.Relapses++
		c.LongestGap = max(c.LongestGap, gap)
	}
}

// exitKilled is the exit code of a process that got SIGKILL, as from the kernel when memory runs out.
const exitKilled = 128 + 9

// KilledForMemory reports whether the container was killed because it ran out of memory. The engine's OOM flag alone is not enough,
// because it is also set when only a child process was killed.
func KilledForMemory(c *runtime.Container) bool { return c.OOM && c.ExitCode == exitKilled }
