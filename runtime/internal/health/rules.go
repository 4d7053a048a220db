package health

import (
	"cmp"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// How long the pauses between the checks of a starting task are. They grow with its age.
const (
	leastPause = 250 * time.Millisecond
	mostPause  = 5 * time.Second
)

// rules are the timing and the retries of a health check, with Docker's defaults in place of empty values.
type rules struct {
	interval, timeout, startPeriod time.Duration
	retries                        int
	least                          time.Duration // the least pause between the checks of a starting task
}

func rulesOf(t Task) rules {
	const usual = 30 * time.Second
	h := t.Check
	return rules{
		interval: cmp.Or(time.Duration(h.Interval), usual), timeout: cmp.Or(time.Duration(h.Timeout), usual),
		startPeriod: time.Duration(h.StartPeriod), retries: cmp.Or(h.Retries, 3), least: max(t.Least, leastPause),
	}
}

// status is what the checks of a task have said so far.
type status struct {
	health   runtime.Health
	report   string // what the last check said, if it has failed
	failures int    // how many checks in a row have failed, not counting those in the grace period
}

// after returns the status after one more check, which began when the task was that old. The check
// has failed if err is not nil.
func (r rules) after(s status, age time.Duration, err error) status {
	if err == nil {
		return status{health: runtime.Healthy}
	}
	s.report = runtime.ShortReport(err.Error())
	if s.health == runtime.HealthStarting && age < r.grace() {
		return s
	}
	s.failures++
	if s.failures >= r.retries {
		s.health = runtime.Unhealthy
	}
	return s
}

// pause returns how long to wait before the next check of a task with that health and age.
func (r rules) pause(health runtime.Health, age time.Duration) time.Duration {
	if health == runtime.HealthStarting && age < r.grace() {
		return min(max(age/4, r.least), mostPause, r.interval, r.grace()-age)
	}
	return r.interval
}

// grace returns the age at which the failed checks of a starting task begin to count.
func (r rules) grace() time.Duration { return max(r.startPeriod, r.interval) }
