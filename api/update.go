package api

import (
	"cmp"
	"time"
)

// UpdateConfig says how tasks are replaced when their job changes. Names and values are those of
// Compose. What is empty has the usual value.
type UpdateConfig struct {
	Monitor         *Duration `json:"monitor,omitempty"`           // how long a task in a new form has to run, and to be healthy, before it counts as good; 10s by default
	Order           string    `json:"order,omitempty"`             // "start-first" (the default) stops an old copy when the new one is good, "stop-first" before the new one starts
	FailureAction   string    `json:"failure_action,omitempty"`    // when a task fails before it is good: "rollback" (the default) gives the job its earlier form again, "pause" replaces no more tasks, "continue" goes on
	MaxFailureRatio float64   `json:"max_failure_ratio,omitempty"` // the share of the tasks that may fail before that; 0 by default
	Paused          bool      `json:"paused,omitempty"`            // replace no tasks until further notice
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

// Monitor returns how long a task in a new form has to run before it counts as good.
func (j Job) Monitor() time.Duration {
	if j.Update.Monitor == nil {
		return DefaultMonitor
	}
	return time.Duration(*j.Update.Monitor)
}

// MayFail returns how many of so many tasks may fail in a new form before Update.FailureAction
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
		cmp.Or(u.MaxFailureRatio, o.MaxFailureRatio), u.Paused || o.Paused,
	}
}

func (j Job) validateUpdate(bad *faults) {
	u := j.Update
	checkRange(bad, "update/monitor", j.Monitor(), 0, day)
	checkChoice(bad, "update/order", cmp.Or(u.Order, StartFirst), StartFirst, StopFirst)
	checkChoice(bad, "update/failure_action", cmp.Or(u.FailureAction, FailureRollback), FailureRollback, FailurePause, FailureContinue)
	if !(u.MaxFailureRatio >= 0 && u.MaxFailureRatio <= 1) {
		bad.add("update/max_failure_ratio", "must be from 0 to 1")
	}
}
