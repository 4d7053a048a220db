package volumes

import (
	"slices"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// During an update from db:1 to db:2, the volume records the image of the task that started last.
func TestCurrentImages(t *testing.T) {
	type task struct {
		image     string
		startedAt int64 // in seconds; 0 if it has not started
	}
	for name, tt := range map[string]struct {
		tasks []task
		want  []string
	}{
		"no task has started":         {[]task{{"db:2", 0}}, nil},
		"the new task has not":        {[]task{{"db:2", 0}, {"db:1", 1}}, []string{"db:1"}},
		"the first task is updated":   {[]task{{"db:2", 2}, {"db:1", 1}}, []string{"db:2"}},
		"the last task is updated":    {[]task{{"db:1", 1}, {"db:2", 2}}, []string{"db:2"}},
		"an old task has run since":   {[]task{{"db:2", 2}, {"db:1", 3}}, []string{"db:1"}},
		"a task's version is unknown": {[]task{{"db:0", 2}, {"db:1", 1}}, []string{"db:1"}},
	} {
		now := time.Unix(10, 0)
		p := &Planner{index: index.New("a", now, nil, logrus.New())}
		apply := func(r gossip.Record, err error) {
			testkit.Must(t, err)
			p.index.Apply(r, now)
		}

		job := &record.Job{Spec: projectJob("db:2"), Previous: new(projectJob("db:1")), Stamp: gossip.Stamp{Major: 7, Minor: 2, Writer: "w"}}
		job.Hash = job.Spec.TemplateHash(0)
		apply(job.Record(now))

		for slot, task := range tt.tasks {
			assignment := &record.Assignment{
				State: api.Running, Hash: projectJob(task.image).TemplateHash(0),
				Key: job.Slot(slot), Stamp: gossip.Stamp{Major: 1, Mid: "a", Minor: 1, Writer: "w"},
			}
			if task.startedAt != 0 {
				assignment.StartedAt = time.Unix(task.startedAt, 0)
			}
			apply(assignment.Record(now))
		}

		var got []string
		for _, use := range p.currentImages(&record.Volume{Key: record.VolumeKey{Name: "data"}}) {
			got = append(got, use.Image)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

// projectJob returns a service of a project whose two tasks share the volume "data".
func projectJob(image string) api.Job {
	spec := api.NewJob()
	spec.Name = "db"
	spec.Image = image
	spec.Replicas = 2
	spec.Labels = map[string]string{api.LabelProject: "shop"}
	spec.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	return spec.Spec()
}
