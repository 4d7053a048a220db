package progress

import (
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A refusal decides when to stop waiting for a job that no node accepts. A node that has just joined, or whose agent or Docker engine is
// restarting, may accept the job within seconds.
type refusal struct {
	began       time.Time // when the job was first seen blocked
	unavailable time.Time // when a node was last seen temporarily unavailable; zero if none was
}

// isFinal reports whether the job is blocked, and waiting longer is pointless. It must be called after every poll.
func (r *refusal) isFinal(ctx context.Context, j *Job, s Status, outcome Outcome) (bool, error) {
	if outcome != Blocked {
		*r = refusal{}
		return false, nil
	}

	nodes, err := j.Service.Nodes(ctx)
	if err != nil {
		return false, err
	}
	now := j.Now()
	if slices.ContainsFunc(s.Tasks, awaitsNode) || anyTemporarilyUnavailable(nodes, s.Job.Driver) {
		r.unavailable = now
	}

	// One poll is not enough, because a task also looks blocked between two attempts.
	if r.began.IsZero() {
		r.began = now
		return false, nil
	}
	if now.Sub(r.began) >= engineWait {
		return true, nil
	}

	// A host that has just booted may still be mounting its disks.
	if slices.ContainsFunc(s.Tasks, awaitsDisk) {
		return false, nil
	}

	// The node may not have noticed yet that a user has just stopped the other writer.
	if slices.ContainsFunc(s.Tasks, awaitsWriter) && now.Sub(r.began) < writerWait {
		return false, nil
	}

	// A node may have held its capacity for another of the command's jobs, which has since gone elsewhere.
	isOneOfSeveral := j.Short && !s.Job.Attended
	if isOneOfSeveral && now.Sub(r.began) < askWait {
		return false, nil
	}

	// A task keeps showing a node's old refusal until the next auction.
	return now.Sub(r.unavailable) >= askWait, nil
}

// awaitsNode reports whether a starting or slow node missed the task's last auction. The node list may show that node as ready,
// because the auction may have been held by another node.
func awaitsNode(task api.Task) bool { return task.ReasonCode == api.ReasonAwaitsNode }

// anyTemporarilyUnavailable reports whether a node is still starting, or cannot use the driver at present.
func anyTemporarilyUnavailable(nodes []api.Node, driver string) bool {
	for _, node := range nodes {
		if node.Status == api.NodeStarting {
			return true
		}
		if node.Status == api.NodeReady && slices.Contains(node.Unusable, driver) {
			return true
		}
	}
	return false
}
