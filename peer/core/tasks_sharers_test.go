package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// In each case, the jobs "old" and "young" write to one network volume. The servers share a project, so that they are not also rivals.
func TestAwaitedSharer(t *testing.T) {
	type attempt struct {
		node    string
		state   api.TaskState
		writers record.Writers
	}
	cold := record.Writers{ColdStart: true}
	running := attempt{"a", api.Running, record.Writers{}}
	restarting := attempt{"a", api.Accepted, record.Writers{}}
	isNew := attempt{"a", api.Accepted, cold}
	goesFirst := attempt{"a", api.Accepted, record.Writers{ColdStart: true, KeepsDatabase: true}}

	for name, tt := range map[string]struct {
		image            string
		old, young       attempt
		ranTogether      bool
		forOld, forYoung string // the task that each has to wait for
	}{
		"two new servers":                    {image: "postgres", old: isNew, young: isNew, forYoung: "old.0"},
		"the older server runs":              {image: "postgres", old: running, young: isNew, forYoung: "old.0"},
		"the younger server runs":            {image: "postgres", old: isNew, young: running, forOld: "young.0"},
		"the younger one keeps the database": {image: "postgres", old: isNew, young: goesFirst, forOld: "young.0"},
		"precedence stops no running server": {image: "postgres", old: running, young: goesFirst, forYoung: "old.0"},
		"servers that have run together":     {image: "postgres", old: running, young: isNew, ranTogether: true},

		"the younger starts elsewhere": {image: "postgres", old: isNew, young: attempt{"b", api.Starting, cold}, forOld: "young.0"},
		"the younger pulls elsewhere":  {image: "postgres", old: isNew, young: attempt{"b", api.Pulling, cold}, forOld: "young.0"},
		"the younger pulls here":       {image: "postgres", old: isNew, young: attempt{"a", api.Pulling, cold}, forYoung: "old.0"},

		"a new rival":                   {image: "web", old: running, young: isNew, forYoung: "old.0"},
		"a rival that has been serving": {image: "web", old: running, young: restarting},
		"rivals that have run together": {image: "web", old: running, young: isNew, ranTogether: true},
	} {
		node := nodetest.NewServiceNode(t, time.Unix(1e9, 0))
		add := func(name string, attempt attempt) *record.Job {
			project := "shop"
			if tt.image == "web" {
				project = name
			}

			job := node.AddJob(name, project, func(spec *api.Job) {
				spec.Image = tt.image
				spec.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/var/lib/postgresql/data", Data: api.DataOnNetwork}}
			})
			node.Runs(job, attempt.node, func(task *record.Assignment) {
				task.State = attempt.state
				task.Writers = attempt.writers
				if attempt.state != api.Running {
					task.StartedAt = time.Time{}
				}
			})
			return job
		}
		old := add("old", tt.old)
		young := add("young", tt.young)
		if tt.ranTogether {
			pairs := []string{"old.0 young.0 data", "old young data"} // of twins, and of rivals
			node.Mounts.SetMounted(map[string]core.Mounted{core.NodeEntry: {Pairs: pairs}})
		}

		for job, want := range map[*record.Job]string{old: tt.forOld, young: tt.forYoung} {
			if task := node.Table.Slot(job.Slot(0)); task.State == api.Running || task.Owner() != "a" {
				continue // a node checks only the tasks that it is about to start
			}
			if got := taskOfSharer(node.AwaitedSharer(job, node.Now)); got != want {
				t.Errorf("%s: %s waits for %q, want %q", name, job.Slot(0), got, want)
			}
		}
	}
}

func taskOfSharer(sharer *policy.Sharer) string {
	if sharer == nil {
		return ""
	}
	return sharer.Task.String()
}
