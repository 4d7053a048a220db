package job_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// previewing is a cluster whose plans have data. If it has an error, plans and the lookup of a task fail with that.
type previewing struct {
	*clitest.Fake
	data []api.PlanData
	err  error
}

func (p previewing) Plan(_ context.Context, job api.Job, _ bool, o api.WriteOptions) (api.Job, error) {
	job.Plan = &api.Plan{Action: "update", Data: p.data}
	if len(p.data) > 0 && p.data[0].Effect == api.DataOther {
		return job, o.Refusal([]api.Warning{{Code: api.WarnOtherData}})
	}
	return job, p.err
}

func (p previewing) Task(context.Context, string) (api.Task, error) { return api.Task{}, p.err }

func TestWritesHeedThePlan(t *testing.T) {
	const update = "update web -d -v data:/data"
	other := []api.PlanData{{Effect: api.DataOther, Detail: "old data"}}
	busy := api.Errorf(api.NotReady, "it is busy")
	for _, c := range []struct {
		line    string
		cluster previewing
		code    int
		says    string
		writes  bool
	}{
		{update, previewing{data: other}, exit.Refused, "--without-data", false},
		{update + " --without-data", previewing{data: other}, exit.Done, "warning: old data", true},
		{update + " --without-data --dry-run", previewing{data: other}, exit.Done, "dry run: old data", false},
		{"update web -d -e A=b", previewing{data: other}, exit.Done, "", true},
		{update, previewing{err: busy}, exit.Unreachable, "it is busy", false},
		{"run --like web -- ls", previewing{err: busy}, exit.NoExec, "cannot locate the data of web", false},
	} {
		c.cluster.Fake = clitest.WithJobs(clitest.Steps(nil), "web")
		c.cluster.JobList[0].Volumes = []api.Volume{{Type: "bind", Source: "/srv/web", Target: "/data"}}
		got := clitest.Waited(t, c.cluster, c.line).Want(t, c.code, c.says)
		if (got.Calls != "") != c.writes {
			t.Errorf("%s: got the writes %q, want some: %t", c.line, got.Calls, c.writes)
		}
	}
}
