package requests

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/consistency"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// LookUp brings the named objects up to date, see consistency.Node. It skips invalid names.
func (rq *Requests) LookUp(ctx context.Context, kind consistency.Kind, names ...string) {
	var topics []gossip.Topic
	for _, name := range names {
		switch {
		case kind == consistency.Job && api.ValidJobName(name):
			topics = append(topics, record.JobTopic(name))
		case kind == consistency.Secret && api.CheckSecretName(name) == nil:
			topics = append(topics, record.SecretTopic(name, ""))
		case kind == consistency.Project && api.ValidProjectName(name):
			topics = append(topics, record.ProjectTopic(name))
		}
	}
	rq.state.LookUp(ctx, replica.Read, topics...)
}

// LookUpTokens brings the API tokens up to date, see consistency.Node.
func (rq *Requests) LookUpTokens(ctx context.Context) { rq.state.LookUpTokens(ctx) }

// RemovedJob returns the specification in a job's tombstone, see consistency.Node.
func (rq *Requests) RemovedJob(name string) (api.Job, bool) {
	job := rq.state.Get(func(c *core.Core) *record.Job { return c.Table.Job(name) })
	if job == nil || !job.Removed {
		return api.Job{}, false
	}
	return *job.PublicSpec(), true
}
