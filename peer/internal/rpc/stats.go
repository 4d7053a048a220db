package rpc

import "github.com/exitae337/orchestergo/api"

// StatsRequest has the jobs that [Stats] asks about. None means all.
type StatsRequest struct {
	Jobs []string `json:"jobs,omitempty"`
}

// StatsResponse has some of the tasks that [Stats] asks for.
type StatsResponse struct {
	Tasks []api.TaskStats `json:"stats,omitempty"`
	Fault string          `json:"fault,omitempty"` // in the last response: why tasks are missing
	// Canaries has, in the last response, the requests that the node has passed on for all jobs with canaries.
	Canaries []api.CanaryStats `json:"canaries,omitempty"`
}

// MetricsResponse has the next piece of the text that [Metrics] asks for.
type MetricsResponse struct {
	Text []byte `json:"text,omitempty"`
}
