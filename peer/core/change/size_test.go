package change_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func withReplicas(n int) func(*api.Job) { return func(j *api.Job) { j.Replicas = n } }

func TestLimitsOfACluster(t *testing.T) {
	const rest = change.MaxClusterTasks - api.MaxReplicas
	s, o := nodetest.NewServiceNode(t, time.Now()), api.WriteOptions{}
	s.AddJob("stopped", "", withReplicas(rest))
	nodetest.Put(t, s.Core, s.Replica, change.Stop("stopped", o), s.Now)
	done := s.AddJob("done", "", func(j *api.Job) { j.Type = api.BatchJob })
	s.Runs(done, "a", func(a *record.Assignment) { a.State = api.Complete })
	s.AddJob("large", "", withReplicas(api.MaxReplicas))
	web := s.Table.Job("web").Spec

	as := func(name string, edit func(*api.Job)) api.Job {
		j := web
		j.Name = name
		edit(&j)
		return j
	}
	withMounts := func(replicas int) func(*api.Job) {
		return func(j *api.Job) {
			j.Replicas = replicas
			for i := range 60 {
				j.Volumes = append(j.Volumes, api.Volume{Source: fmt.Sprint("/srv/", i), Target: fmt.Sprint("/", i), ReadOnly: true})
			}
		}
	}

	const tasks, mounts = "too many running or waiting tasks", "too many mounts of tasks"
	for what, tt := range map[string]struct {
		ch   change.Change
		want string
	}{
		"a scale to the limit":   {change.Scale("web", rest, o), ""},
		"a scale beyond it":      {change.Scale("web", rest+1, o), tasks},
		"a new job":              {change.Create(as("new", withReplicas(rest)), o), tasks},
		"a replacement":          {change.Replace(as("web", withReplicas(rest+1)), o), tasks},
		"a stopped job starts":   {change.Restart("stopped", o), tasks},
		"a high maximum":         {change.Replace(as("web", func(j *api.Job) { j.Autoscale.Max = api.MaxReplicas }), o), ""},
		"mounts up to the limit": {change.Create(as("new", withMounts(change.MaxClusterMounts/60)), o), ""},
		"mounts beyond it":       {change.Create(as("new", withMounts(change.MaxClusterMounts/60+1)), o), mounts},
	} {
		_, err := s.Editor().Next(tt.ch, s.Now)
		isRefused := api.CodeOf(err) == api.TableFull && strings.Contains(fmt.Sprint(err), tt.want)
		if tt.want == "" && err != nil || tt.want != "" && !isRefused {
			t.Errorf("%s: got %v, want the error %q", what, err, tt.want)
		}
	}
}

func TestLimitOfTasksWithVolumes(t *testing.T) {
	s, o := nodetest.NewServiceNode(t, time.Now()), api.WriteOptions{}
	s.AddJob("db", "", func(j *api.Job) {
		j.Driver, j.Image = "docker", "db"
		j.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	})

	if _, err := s.Editor().Next(change.Scale("db", change.MaxTasksWithVolumes, o), s.Now); err != nil {
		t.Errorf("at the limit: got %v, want no error", err)
	}
	if _, err := s.Editor().Next(change.Scale("db", change.MaxTasksWithVolumes+1, o), s.Now); api.CodeOf(err) != api.Invalid {
		t.Errorf("beyond the limit: got %v, want the code %s", err, api.Invalid)
	}
}

func TestStoredJobsBeyondALimitCanShrink(t *testing.T) {
	s, o := nodetest.NewServiceNode(t, time.Now()), api.WriteOptions{}
	large := s.AddJob("large", "", withReplicas(api.MaxReplicas))
	stored := *large
	stored.Spec.Name = "stored"
	nodetest.Learn(t, s.Core, s.Replica, &stored, s.Now)

	changed := stored.Spec
	changed.Command = []string{"new"}
	for what, ch := range map[string]change.Change{
		"scale down": change.Scale("stored", api.MaxReplicas-1, o),
		"update":     change.Replace(changed, o),
		"restart":    change.Restart("stored", o),
		"stop":       change.Stop("stored", o),
		"remove":     change.Remove("stored", o),
	} {
		if next, err := s.Editor().Next(ch, s.Now); next == nil || err != nil {
			t.Errorf("%s: got %v, want a new version", what, err)
		}
	}
}

func TestLimitsOfDomainsAndPorts(t *testing.T) {
	for what, tt := range map[string]struct {
		limit, perJob int
		add           func(j *api.Job, number int)
	}{
		"domains": {change.MaxClusterDomains, api.MaxDomains, func(j *api.Job, number int) {
			j.Domains = append(j.Domains, api.Domain{Name: fmt.Sprintf("d%d.lan", number), Port: 80})
		}},
		"published ports": {change.MaxClusterPorts, api.MaxPorts, func(j *api.Job, number int) {
			j.Ports = append(j.Ports, api.Port{Target: 80, Published: 1000 + number%api.MaxPorts, Protocol: "tcp", Mode: "host"})
		}},
	} {
		s := nodetest.NewServiceNode(t, time.Now())
		web := s.Table.Job("web")
		for first := 0; first < tt.limit; first += tt.perJob {
			stored := *web
			stored.Spec.Name = fmt.Sprint("job", first)
			for i := range tt.perJob {
				tt.add(&stored.Spec, first+i)
			}
			nodetest.Learn(t, s.Core, s.Replica, &stored, s.Now)
		}

		oneMore := web.Spec
		tt.add(&oneMore, tt.limit)
		_, err := s.Editor().Next(change.Replace(oneMore, api.WriteOptions{}), s.Now)
		if want := "too many " + what; api.CodeOf(err) != api.TableFull || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want the error %q", what, err, want)
		}
	}
}

func TestAutomaticRollbackIgnoresLimits(t *testing.T) {
	s, o := nodetest.NewServiceNode(t, time.Now()), api.WriteOptions{}
	db := s.AddJob("db", "", func(j *api.Job) { j.Driver, j.Image = "docker", "db" })

	// The version to return to has a volume, and more tasks than a write may give such a job.
	stored := *db
	stored.Stamp.Minor++
	stored.Spec.Replicas = change.MaxTasksWithVolumes + 1
	previous := stored.Spec
	previous.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	stored.Previous = &previous
	nodetest.Learn(t, s.Core, s.Replica, &stored, s.Now)

	if _, err := s.Editor().Next(change.Replace(previous, o), s.Now); api.CodeOf(err) != api.Invalid {
		t.Fatalf("a user's write: got %v, want the code %s", err, api.Invalid)
	}

	rollback := action.RollBack{Job: "db", ETag: s.Table.Job("db").ETag, Why: "it crashed"}
	if next, err := s.Editor().Next(change.Of(rollback), s.Now); next == nil || err != nil {
		t.Errorf("the rollback: got %v, want a new version", err)
	}
}
