package progress

import (
	"context"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// A health check can pass before the program listens, so a wait that ends early also looks at the open ports.

// isExposed reports whether clients outside the cluster expect the job's tasks to listen on a TCP port.
func isExposed(job api.Job) bool {
	return len(job.Domains) > 0 || slices.ContainsFunc(job.Ports, func(p api.Port) bool { return p.Protocol == "tcp" })
}

// listening returns the attempts of the job that are known to listen on a TCP port. An open port causes no event, so it also shortens
// the pause before the next poll.
func (j *Job) listening(ctx context.Context) map[string]bool {
	j.pollWithin(pollEvery)
	service, _ := j.Service.NamedService(ctx, j.Name) // without an answer, the tasks are monitored for the full time

	attempts := map[string]bool{}
	for _, t := range service.Tasks {
		attempts[t.Task] = len(t.Ports) > 0
	}
	return attempts
}

// hasOpenPorts reports whether all tasks in s listen on some port, if the job is exposed.
func (j *Job) hasOpenPorts(ctx context.Context, s Status) bool {
	if !isExposed(s.Job) {
		return true
	}
	listens := j.listening(ctx)
	return !slices.ContainsFunc(s.Tasks, func(t api.Task) bool { return !listens[t.Attempt] })
}
