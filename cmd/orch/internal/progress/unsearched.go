package progress

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

// warnOfUnsearchedNodes warns if a new job may have started on empty volumes because a node was too slow to report its data.
func (j *Job) warnOfUnsearchedNodes(ctx context.Context, s Status) {
	justCreated := j.written == 1 // the first generation
	if !justCreated || len(s.Job.Volumes) == 0 {
		return
	}
	if len(s.Tasks) == 0 || s.Tasks[0].Node == "" {
		return // the task was not placed
	}

	task := s.Tasks[0]
	auction, err := j.Service.Auction(ctx, task.ID, 0)
	if err != nil {
		return // the record has expired; orch status still reports missed data
	}

	for _, node := range unsearchedNodes(s.Job, task, auction) {
		j.Report().Warnf("node %s did not respond in time, and was not searched for existing volumes of %s. "+
			"If it has any, orch status will report them", node, j.Name)
	}
}

// unsearchedNodes lists the nodes that missed the first auction of a task with named volumes. They may have data from an earlier cluster.
func unsearchedNodes(job api.Job, task api.Task, auction api.Sheet) []string {
	if task.Epoch > 1 || len(job.BindingVolumes(task.Index)) == 0 {
		return nil
	}

	var names []string
	for _, bid := range auction.Bids {
		if bid.Node != task.Node && bid.Refusal != nil && bid.Refusal.Code == bidding.CodeNoAnswer {
			names = append(names, bid.NodeName)
		}
	}
	return names
}
