package index_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

var removedAt = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// indexWithRemoved returns an index with the removed batch job "web", whose tasks are in the given state.
func indexWithRemoved(t *testing.T, tasks int, state api.TaskState) *index.Index {
	x := newIndex(testkit.Quiet())
	job := nodetest.Job("web", tasks)
	job.Spec.Type = api.BatchJob
	apply(x, nodetest.Encode(t, (*record.Job).Record, job))
	for slot := range tasks {
		task := &record.Assignment{Key: job.Slot(slot), State: state, AcceptedAt: removedAt}
		task.Stamp = gossip.Stamp{Major: 1, Mid: "a", Writer: "a.b"}
		x.Apply(nodetest.Encode(t, (*record.Assignment).Record, task), removedAt)
	}

	job.Removed = true
	job.Stamp.Mid = record.RemovedMid
	job.Stamp.Minor++
	job.UpdatedAt = removedAt
	apply(x, nodetest.Encode(t, (*record.Job).Record, job))
	return x
}

func archiveAtAge(x *index.Index, age time.Duration) {
	x.Archive([]string{"web"}, removedAt.Add(age), func(*api.Job) bool { return true })
}

func TestWhichJobsAreArchived(t *testing.T) {
	for _, tt := range []struct {
		name  string
		tasks int
		state api.TaskState
		age   time.Duration
		want  bool
	}{
		{"at rest", 2, api.Stopped, time.Hour, true},
		{"just removed", 2, api.Stopped, time.Minute, false},
		{"a task may run", 2, api.Running, time.Hour, false},
		{"many tasks", 17, api.Stopped, time.Hour, false},
	} {
		x := indexWithRemoved(t, tt.tasks, tt.state)
		archiveAtAge(x, tt.age)
		if got := x.IsArchived("web"); got != tt.want {
			t.Errorf("%s: got archived=%t, want %t", tt.name, got, tt.want)
		}
	}
}

func TestArchiveKeepsRecords(t *testing.T) {
	x := indexWithRemoved(t, 2, api.Complete)
	contents := func(x *index.Index) []any { return []any{x.Job("web"), x.Slots.Get("web"), x.VersionsOf("web")[0].Job} }
	want := contents(indexWithRemoved(t, 2, api.Complete))

	archiveAtAge(x, time.Hour)
	if got := x.PastBatches(); len(got) != 1 || got[0].LastStart != removedAt.UnixMilli() {
		t.Errorf("got the batches %v, want one that started at %s", got, removedAt)
	}
	snapshot := *x
	clear(x.Owned)

	// The tombstone expires.
	job := x.Job("web")
	for _, key := range []string{record.JobKey("web"), job.Slot(0).TableKey(), job.Slot(1).TableKey()} {
		x.Drop(key)
	}
	if x.Job("web") != nil || x.Slots.Get("web") != nil || len(x.VersionsOf("web")) != 1 {
		t.Errorf("got %v, %v and %v, want only one version", x.Job("web"), x.Slots.Get("web"), x.VersionsOf("web"))
	}

	for i, got := range contents(&snapshot) {
		if job, ok := got.(*record.Job); ok {
			job.Seal() // a job from the archive is read once, so it has no cache
		}
		if !reflect.DeepEqual(got, want[i]) {
			t.Errorf("got %+v from the archive, want %+v", got, want[i])
		}
	}
}
