package api

import (
	"cmp"
	"time"
)

// UpdateConfig says how tasks are replaced when their job changes. Names and values are those of
// Compose. What is empty has the usual value.
type UpdateConfig struct {
	// Monitor is how long a task of a new version has to run, and to be healthy, before it counts as good; 10s by default.
	Monitor *Duration `json:"monitor,omitempty"`
	// Order is "start-first" (the default), which stops the old task when the new one is good, or "stop-first", which
	// stops it before the new one starts.
	Order string `json:"order,omitempty"`
	// FailureAction says what happens when a new task fails before it is good: "rollback" (the default) gives the job its earlier
	// version again, "pause" replaces no more tasks, and "continue" goes on.
	FailureAction string `json:"failure_action,omitempty"`
	// MaxFailureRatio is the share of the tasks that may fail before the failure action applies; 0 by default.
	MaxFailureRatio float64 `json:"max_failure_ratio,omitempty"`
	Paused          bool    `json:"paused,omitempty"` // replace no tasks until further notice
	// Canary is how many tasks get this version. The others keep the version before it until a write sets the field to 0, which
	// promotes this one. The cluster stores 0 if no task would be left with an earlier version, as for a new job.
	Canary int `json:"canary,omitempty"`
}

// DefaultMonitor is the usual UpdateConfig.Monitor.
const DefaultMonitor = 10 * time.Second

// The values of UpdateConfig.FailureAction and Order.
const (
	FailureRollback = "rollback"
	FailurePause    = "pause"
	FailureContinue = "continue"

	StartFirst = "start-first"
	StopFirst  = "stop-first"
)

// Monitor returns how long a task of a new version of the job has to run before it counts as good.
func (j Job) Monitor() time.Duration {
	if j.Update.Monitor == nil {
		return DefaultMonitor
	}
	return time.Duration(*j.Update.Monitor)
}

// MayFail returns how many tasks, of that many in all, may fail with a new version of the job before Update.FailureAction
// applies.
func (j Job) MayFail(tasks int) int {
	if j.Update.FailureAction == FailureContinue {
		return tasks
	}
	return int(j.Update.MaxFailureRatio * float64(tasks))
}

// or returns u with the values of o where u is empty.
func (u UpdateConfig) or(o UpdateConfig) UpdateConfig {
	return UpdateConfig{
		cmp.Or(u.Monitor, o.Monitor), cmp.Or(u.Order, o.Order), cmp.Or(u.FailureAction, o.FailureAction),
		cmp.Or(u.MaxFailureRatio, o.MaxFailureRatio), u.Paused || o.Paused, cmp.Or(u.Canary, o.Canary),
	}
}

func (j Job) validateUpdate(bad *fieldErrors) {
	u := j.Update
	checkRange(bad, "update/monitor", j.Monitor(), 0, day)
	checkRange(bad, "update/canary", u.Canary, 0, MaxReplicas)
	checkChoice(bad, "update/order", cmp.Or(u.Order, StartFirst), StartFirst, StopFirst)
	checkChoice(bad, "update/failure_action", cmp.Or(u.FailureAction, FailureRollback), FailureRollback, FailurePause, FailureContinue)
	if !(u.MaxFailureRatio >= 0 && u.MaxFailureRatio <= 1) {
		bad.add("update/max_failure_ratio", "must be from 0 to 1")
	}
}
