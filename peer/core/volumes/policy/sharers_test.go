package policy_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// database returns a service of the project, which may be "", that writes to the volume pgdata.
func database(name, project string) *api.Job {
	spec := api.NewJob()
	spec.Name = name
	spec.Image = "postgres:17"
	spec.Volumes = []api.Volume{{Type: "volume", Source: "pgdata", Target: "/data"}}
	if project != "" {
		spec.Labels = map[string]string{api.LabelProject: project}
	}
	return &spec
}

func asBatch(spec *api.Job) *api.Job {
	spec.Type = api.BatchJob
	return spec
}

func TestSharers(t *testing.T) {
	rival := []policy.Sharer{{Job: "old", Data: "pgdata", SameProgram: true, OtherProject: true}}
	stranger := []policy.Sharer{{Job: "old", Data: "pgdata", OtherProject: true}}
	sibling := []policy.Sharer{{Job: "old", Data: "pgdata", SameProgram: true}}
	isNew := func(task *record.Assignment) {
		task.State = api.Accepted
		task.StartedAt = time.Time{}
		task.Writers.ColdStart = true
	}

	for name, tt := range map[string]struct {
		spec   func(*api.Job)           // changes the starting job
		task   func(*record.Assignment) // changes the other job's task
		passed bool
		want   []policy.Sharer
	}{
		"same program":     {want: rival},
		"other tag":        {spec: func(j *api.Job) { j.Image = "postgres:16" }, want: rival},
		"other image":      {spec: func(j *api.Job) { j.Image = "mysql" }, want: stranger},
		"other command":    {spec: func(j *api.Job) { j.Command = []string{"dump"} }, want: stranger},
		"other target":     {spec: func(j *api.Job) { j.Volumes[0].Target = "/in" }, want: stranger},
		"same project":     {spec: func(j *api.Job) { j.Labels[api.LabelProject] = "blog" }, want: sibling},
		"same job":         {spec: func(j *api.Job) { j.Name = "old" }},
		"other volume":     {spec: func(j *api.Job) { j.Volumes[0].Source = "other" }},
		"read-only":        {spec: func(j *api.Job) { j.Volumes[0].ReadOnly = true }},
		"scratch":          {spec: func(j *api.Job) { j.Scratch = []string{"/data"} }},
		"not checked yet":  {task: isNew},
		"checked first":    {task: isNew, passed: true, want: rival},
		"between attempts": {task: func(task *record.Assignment) { task.State = api.Stopped }, want: rival},
		"complete":         {task: func(task *record.Assignment) { task.State = api.Complete }},
	} {
		node := nodetest.NewServiceNode(t, time.Unix(1e9, 0))
		old := node.AddJob("old", "blog", func(j *api.Job) { *j = *database("old", "blog") })
		node.Runs(old, "b", tt.task)
		w := *node.World(node.Now)
		w.Self = "b"

		spec := database("new", "news")
		if tt.spec != nil {
			tt.spec(spec)
		}
		got := policy.Sharers(&w, spec, 0, func(*record.Assignment) bool { return tt.passed })
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestSharerVerdicts(t *testing.T) {
	service, backup := database("new", ""), asBatch(database("new", ""))
	sameProgram, sharedData := reason.New(reason.SameProgram, "", ""), reason.New(reason.SharedData, "", "")
	for _, tt := range []struct {
		spec    *api.Job
		sharer  policy.Sharer
		rival   bool
		warning *reason.Reason
	}{
		{service, policy.Sharer{}, false, nil},
		{service, policy.Sharer{OtherProject: true}, false, sharedData},
		{service, policy.Sharer{SameProgram: true}, false, sameProgram},
		{service, policy.Sharer{SameProgram: true, OtherProject: true}, true, sameProgram},
		{backup, policy.Sharer{OtherProject: true}, false, nil},
		{backup, policy.Sharer{SameProgram: true}, false, sameProgram},
	} {
		got := policy.WarnOfSharers(tt.spec, []policy.Sharer{tt.sharer})
		if got.String() != tt.warning.String() || tt.sharer.IsRival() != tt.rival {
			t.Errorf("%s, %+v: got %q and rival %t, want %q and %t", tt.spec.Type, tt.sharer, got, tt.sharer.IsRival(), tt.warning, tt.rival)
		}
	}
}

func TestSharerPairIsSymmetric(t *testing.T) {
	for job, other := range map[string]string{"a": "b", "b": "a"} {
		if got, want := (policy.Sharer{Job: other, Data: "uploads"}).Pair(job), "a b uploads"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
