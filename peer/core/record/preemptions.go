package record

import "time"

// A series of preemptions ends after twice the mean time between them, within these limits. The longer one applies after the first
// preemption, and covers a job that runs every night.
const (
	minPreemptionCalm = 10 * time.Minute
	maxPreemptionCalm = 36 * time.Hour
)

// Preemptions describes a series of preemptions of one slot's task.
type Preemptions struct {
	Count int       `json:"count"`
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
	ByJob string    `json:"for"` // the job for which the task was last stopped
}

// RecentCount returns the number of preemptions in the series, or 0 if the last one was so long ago that the series has ended.
func (p Preemptions) RecentCount(now time.Time) int {
	if now.Sub(p.Last).Abs() >= p.quietPeriod() {
		return 0
	}
	return p.Count
}

// quietPeriod returns how long after the last preemption the series ends.
func (p Preemptions) quietPeriod() time.Duration {
	if p.Count <= 1 {
		return maxPreemptionCalm
	}
	meanGap := p.Last.Sub(p.First) / time.Duration(p.Count-1)
	return min(max(2*meanGap, minPreemptionCalm), maxPreemptionCalm)
}

// WithPreemption returns the series after one more preemption for the named job.
func (p Preemptions) WithPreemption(job string, now time.Time) Preemptions {
	if p.RecentCount(now) == 0 {
		return Preemptions{Count: 1, First: now, Last: now, ByJob: job}
	}
	return Preemptions{Count: p.Count + 1, First: p.First, Last: now, ByJob: job}
}
