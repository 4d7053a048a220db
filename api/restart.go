package api

import "context"

// A TaskRestarter restarts a task with other settings than those of its job. The [Service] of a node and that of package rest are
// TaskRestarters.
type TaskRestarter interface {
	// RestartTaskWith is like RestartTask of [Service], with options.
	RestartTaskWith(ctx context.Context, id string, o TaskRestart) (Task, error)
}

// TaskRestart has the options for one restart of a task.
type TaskRestart struct {
	// StopTimeout replaces the stop timeout of the job, unless it is nil. A node that does not know it refuses the request with BadQuery
	// if it answers the request, and ignores the field if it only runs the task.
	StopTimeout *Duration
}

// Validate returns an Invalid error if the stop timeout cannot be used.
func (o TaskRestart) Validate() error { return WriteOptions{StopTimeout: o.StopTimeout}.Validate() }
