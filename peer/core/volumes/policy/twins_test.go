package policy_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

// waitsFor returns the change of an attempt that has not started, because of the given twin.
func waitsFor(twin string) func(*record.Assignment) {
	return func(task *record.Assignment) {
		task.State = api.Accepted
		task.StartedAt = time.Time{}
		task.Writers = record.Writers{ColdStart: true, Twin: twin}
	}
}

func sleeps(spec *api.Job) { spec.Command = []string{"sleep", "1000"} }

func update(node *nodetest.ServiceNode, job *record.Job, edit func(*api.Job)) *record.Job {
	spec := job.Spec.Spec()
	edit(&spec)
	nodetest.Put(node.T, node.Core, node.Replica, change.Replace(spec, api.WriteOptions{}), node.Now)
	return node.Table.Job(spec.Name)
}

func TestWithTwinRole(t *testing.T) {
	serves := func(spec *api.Job) { spec.Command = nil }
	stopped := func(task *record.Assignment) { task.State = api.Stopped }
	unknown := func(task *record.Assignment) { task.Hash = "unknown" }
	cold := record.Writers{ColdStart: true}
	coldAndFirst := record.Writers{ColdStart: true, KeepsDatabase: true}

	// Each case is about the next attempt at a.0, which follows an update.
	for name, tt := range map[string]struct {
		previous    contender
		edit        func(*api.Job) // may be nil
		isAwaited   bool           // b.0 waits for a.0
		given, want record.Writers
	}{
		"a server follows a server":           {previous: runs()},
		"a client follows a server":           {previous: runs(), edit: sleeps},
		"a server follows a client":           {previous: runs(sleeps), edit: serves, want: record.Writers{NewServer: true}},
		"a server follows an unknown version": {previous: runs().with(unknown), want: record.Writers{NewServer: true}},
		"a batch server is always new":        {previous: runs(func(j *api.Job) { asBatch(j) }), want: record.Writers{NewServer: true}},
		"a waiting server keeps waiting":      {previous: runs().with(waitsFor("b.0")), want: record.Writers{NewServer: true, Twin: "b.0"}},
		"an awaited server keeps its turn": {
			previous: runs(sleeps), edit: serves, isAwaited: true, want: record.Writers{NewServer: true, KeepsDatabase: true},
		},
		"a cold start replaces a server":        {previous: runs(), given: cold, want: coldAndFirst},
		"a cold start follows a stopped server": {previous: runs().with(stopped), given: cold, want: cold},
		"a cold start replaces a client":        {previous: runs(sleeps), edit: serves, given: cold, want: cold},
	} {
		node := nodetest.NewServiceNode(t, time.Unix(1e9, 0))
		job := tt.previous.add(node, "a")
		if tt.isAwaited {
			runs().with(waitsFor("a.0")).add(node, "b")
		}
		if tt.edit != nil {
			job = update(node, job, tt.edit)
		}

		if got := policy.WithTwinRole(tt.given, node.World(node.Now), job, job.Slot(0)); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}

// The task a.0 has been a server, and now runs another command. That update may fail and be rolled back.
func TestWaitOutlastsAnUpdateOfTheTwin(t *testing.T) {
	elsewhere := func(spec *api.Job) { spec.Volumes[0].Source = "other" }
	for name, tt := range map[string]struct {
		a       contender
		awaited string
		want    string
	}{
		"the twin still writes to the files": {runs(sleeps), "a.0", "twin a.0"},
		"the twin has left the files":        {runs(sleeps, elsewhere), "a.0", ""},
		"the task has not waited for it":     {runs(sleeps), "", "sharer a.0"},
	} {
		node := nodetest.NewServiceNode(t, time.Unix(1e9, 0))
		tt.a.add(node, "a")
		b := runs().with(waitsFor(tt.awaited)).add(node, "b")
		w := *node.World(node.Now)
		w.Self = "b"

		sharers := policy.Sharers(&w, &b.Spec, b.Slot(0), func(*record.Assignment) bool { return false })
		if got := describeSharers(sharers); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestTwinAwaitsUpdate(t *testing.T) {
	for name, tt := range map[string]struct {
		edit          func(*api.Job)
		serving, want bool
	}{
		"up to date":  {func(*api.Job) {}, true, false},
		"outdated":    {sleeps, true, true},
		"not serving": {sleeps, false, false},
		"scaled down": {func(j *api.Job) { sleeps(j); j.Replicas = 0 }, true, false},
	} {
		node := nodetest.NewServiceNode(t, time.Unix(1e9, 0))
		job := update(node, runs().add(node, "a"), tt.edit)

		twin := policy.Sharer{Task: job.Slot(0), Serving: tt.serving}
		if got := twin.AwaitsUpdate(node.World(node.Now)); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
