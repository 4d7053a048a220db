package record

import (
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// crashGap is the longest time between two crashes of one series: [SteadyAfter], and the longest pause before a restart.
const crashGap = SteadyAfter + 5*time.Minute

// relapseGap is the longest time between two crashes of a task that keeps crashing, which is then four times in a day.
const relapseGap = 8 * time.Hour

// Crashes describes the latest series of times that a task has ended unasked or failed to start. A series goes on through restarts in
// place and through attempts on other nodes, while the job keeps its template. Restarts for other causes, such as a reboot, do not count.
// Only alerts depend on it, and earlier releases do not record it.
type Crashes struct {
	Count int       `json:"count"`
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	Ran   bool      `json:"ran,omitempty"` // the program had started before the last one, so that it may have logs

	ExitCode int  `json:"exit_code,omitempty"` // of the last one; 0 if it is not known
	OOM      bool `json:"oom,omitempty"`       // the last one was for lack of memory

	// Relapses counts the failures that came after the task had run steadily since a crash. It outlasts a series.
	Relapses int `json:"relapses,omitempty"`
	// LongestGap is the longest time between a relapse and the crash before it.
	LongestGap time.Duration `json:"longest_gap,omitempty"`
}

// NoteCrash adds a crash at the time now to a.Crashes, or begins a new series with it.
// Ended is the task's container, or nil.
func (a *Assignment) NoteCrash(now time.Time, ended *runtime.Container) {
	if ended != nil && ended.State == runtime.Exited && ended.Interrupted { // its machine or engine has restarted
		return
	}
	c := &a.Crashes
	gap := now.Sub(c.Last).Abs()
	if c.Count <= 0 || gap > crashGap {
		c.Count, c.First = 0, now.UTC()
	}
	c.ExitCode, c.OOM = 0, false
	if ended != nil && ended.State == runtime.Exited {
		c.ExitCode, c.OOM = max(ended.ExitCode, 0), KilledForMemory(ended)
	}
	switch {
	case gap > relapseGap:
		c.Relapses, c.LongestGap = 0, 0
	case gap >= SteadyAfter && c.ExitCode != 0: // many workers end well each hour, to be started afresh
		c.Relapses++
		c.LongestGap = max(c.LongestGap, gap)
	}
	c.Count = c.Count + 1
	c.Last = now.UTC()
	c.Ran = !a.StartedAt.IsZero()
}

// exitKilled is the exit code of a process that got SIGKILL, as from the kernel when memory runs out.
const exitKilled = 128 + 9

// KilledForMemory reports whether the container c has ended for lack of memory. The engine's flag alone does not tell, since it is
// also set when only a child process was killed.
func KilledForMemory(c *runtime.Container) bool { return c.OOM && c.ExitCode == exitKilled }
