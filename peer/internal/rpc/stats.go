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

// VersionStatsResponse has some of the counts that [VersionStats] asks for.
type VersionStatsResponse struct {
	Versions []api.VersionStats `json:"versions,omitempty"`
}

// VolumeSizesResponse answers [VolumeSizes].
type VolumeSizesResponse struct {
	Sizes map[string]api.Bytes `json:"sizes,omitempty"` // by volume
}
