package record

import "time"

// crashGap is the longest time between two crashes of one series: [SteadyAfter], and the longest pause before a restart.
const crashGap = SteadyAfter + 5*time.Minute

// Crashes describes the latest series of times that a task has ended unasked or failed to start. A series goes on through restarts in
// place and through attempts on other nodes, while the job keeps its template. Restarts for other causes, such as a reboot, do not count.
// Only alerts depend on it, and earlier releases do not record it.
type Crashes struct {
	Count int       `json:"count"`
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	Ran   bool      `json:"ran,omitempty"` // the program had started before the last one, so that it may have logs
}

// NoteCrash adds a crash at the time now to a.Crashes, or begins a new series with it.
func (a *Assignment) NoteCrash(now time.Time) {
	c := &a.Crashes
	if c.Count <= 0 || now.Sub(c.Last).Abs() > crashGap {
		*c = Crashes{First: now.UTC()}
	}
	c.Count = c.Count + 1
	c.Last = now.UTC()
	c.Ran = !a.StartedAt.IsZero()
}
