package record_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Two writes to a job conflict if the one that wins was made without knowing the other, as in a
// partition. Users are told, since one of the changes is lost.
func TestConflicting(t *testing.T) {
	at := func(life, version uint64, writer string) *record.Job {
		j := nodetest.Job("web", 1)
		j.Stamp.Major, j.Stamp.Minor, j.Stamp.Writer, j.ETag = life, version, writer, writer
		return j
	}
	newLife := func(life uint64, from *record.Job) *record.Job {
		j := at(life, 1, "w")
		j.Previous = &api.Job{Generation: from.Version(), ETag: from.ETag, CreatedAt: time.UnixMilli(from.Incarnation())}
		return j
	}
	keyed := func(j *record.Job, keys ...string) *record.Job {
		for _, k := range keys {
			j.Keys = append(j.Keys, record.UsedKey{Key: k})
		}
		return j
	}
	removed := func(j *record.Job) *record.Job {
		j.Removed = true
		return j
	}
	for what, tt := range map[string]struct {
		lost, won *record.Job
		want      bool
	}{
		"a new job":                       {nil, at(7, 1, "a"), false},
		"the next version":                {at(7, 1, "a"), at(7, 2, "b"), false},
		"the same version, written twice": {at(7, 2, "a"), at(7, 2, "b"), true},
		"the same version, written twice by one request": {keyed(at(7, 2, "a"), "x", "k"), keyed(at(7, 2, "b"), "x", "k"), false},
		"the same version, written by two requests":      {keyed(at(7, 2, "a"), "x", "k"), keyed(at(7, 2, "b"), "x", "l"), true},
		"removed":                                                 {at(7, 2, "a"), removed(at(7, 2, "b")), false},
		"created after a removal":                                 {removed(at(7, 2, "a")), at(8, 1, "b"), false},
		"a lower version":                                         {at(7, 4, "a"), at(7, 2, "b"), true},
		"a removal that is undone":                                {removed(at(7, 2, "a")), at(7, 2, "b"), true},
		"created twice":                                           {at(7, 1, "a"), at(8, 1, "b"), true},
		"created twice by one request":                            {keyed(at(7, 1, "a"), "k"), keyed(at(8, 1, "b"), "k"), false},
		"a new life, made from this version":                      {at(7, 2, "a"), newLife(8, at(7, 2, "a")), false},
		"a new life, made from a later version":                   {at(7, 2, "a"), newLife(8, at(7, 3, "b")), false},
		"a new life, made from a later life":                      {at(7, 2, "a"), newLife(9, at(8, 1, "b")), false},
		"a new life, made from the version before":                {at(7, 3, "a"), newLife(8, at(7, 2, "b")), true},
		"a new life, made from another write of the same version": {at(7, 2, "a"), newLife(8, at(7, 2, "b")), true},
		"a new life, made from an earlier life":                   {at(7, 1, "a"), newLife(8, at(6, 4, "b")), true},
	} {
		if got := record.Conflicting(tt.lost, tt.won); got != tt.want {
			t.Errorf("%s: got %v, want %v", what, got, tt.want)
		}
	}
}

// When a user restarts a job with a schedule, the new run follows the old version. It does not conflict with it.
func TestRunByHandIsNoConflict(t *testing.T) {
	s := nodetest.New(t)
	spec := api.NewJob()
	spec.Name, spec.Driver, spec.Type, spec.Schedule = "report", "fake", api.BatchJob, "0 3 * * *"
	nodetest.Create(t, s.Core, s.Replica, spec, s.Now)
	before := s.Table.Job("report")
	nodetest.Put(t, s.Core, s.Replica, change.Restart("report", api.WriteOptions{}), s.Now.Add(time.Minute))
	if record.Conflicting(before, s.Table.Job("report")) {
		t.Error("the restart conflicts with the version that it was made from, want that it follows it")
	}
}
