package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// A node compares its clock with the median of all clocks. If they fall into two halves that
// differ, nobody knows which half is right, and every clock counts as off.
func TestClockOff(t *testing.T) {
	const h = time.Hour
	for _, tt := range []struct {
		others []time.Duration
		want   time.Duration
	}{
		{nil, 0}, {[]time.Duration{h}, h}, {[]time.Duration{-h}, h},
		{[]time.Duration{0, h}, 0}, {[]time.Duration{-h, 0}, 0}, {[]time.Duration{h, h}, h},
		{[]time.Duration{-h, -h}, h}, {[]time.Duration{-h, h}, 0},
		{[]time.Duration{0, 0, h}, 0}, {[]time.Duration{-h, -h, -h}, h}, {[]time.Duration{0, h, h}, h}, {[]time.Duration{0, -h, -h}, h},
	} {
		if got := core.ClockOff(tt.others...); got != tt.want {
			t.Errorf("other clocks are ahead by %v: this clock is off by %v, want %v", tt.others, got, tt.want)
		}
	}
}

// timed is node a with a job that has a schedule.
type timed struct {
	*nodetest.Node
	spec api.Job
}

// newTimed returns node a among so many others. It has that rank for its job.
func newTimed(t *testing.T, schedule string, others, rank int) timed {
	s := timed{Node: &nodetest.Node{T: t, Now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}, spec: api.NewJob()}
	var all []members.Member
	s.Core, s.Replica, _ = nodetest.NewCore(t, s.Now, &all)
	for _, id := range []string{"a", "b", "c", "d"}[:1+others] {
		all = append(all, members.Member{ID: id, Boot: "b1", Status: members.Alive, Tags: s.Publisher.Tags()})
	}
	s.spec.Name, s.spec.Driver, s.spec.Type, s.spec.Schedule = "r", "fake", api.BatchJob, schedule
	for slices.Index(world.Ranks(s.spec.Name, api.FormatThree, s.World(s.Now).Nodes), "a") != rank {
		s.spec.Name += "r"
	}
	nodetest.Create(t, s.Core, s.Replica, s.spec, s.Now)
	return s
}

// want sets the clock forward or back, and checks which runs the node begins then.
func (s timed) want(what string, by time.Duration, want ...string) {
	s.T.Helper()
	s.Now = s.Now.Add(by)
	var got []string
	for range 2 { // a timer may have to be reset first
		for _, a := range nodetest.Tick(s.Core, s.Now) {
			if r, ok := a.(action.Rewrite); ok {
				nodetest.Put(s.T, s.Core, s.Replica, change.Of(r), s.Now)
			}
			if run, ok := a.(action.BeginRun); ok {
				got = append(got, run.Due.Format("15:04"))
			}
		}
	}
	if !slices.Equal(got, want) {
		s.T.Errorf("%s: the runs of %q begin, want %q", what, got, want)
	}
}

// wantNext checks when users are told that the job runs next.
func (s timed) wantNext(what string, after time.Duration) {
	s.T.Helper()
	if got, want := s.ShowJob(s.Table.Job(s.spec.Name), s.Now).Status.NextRun, s.Now.Add(after); got == nil || !got.Equal(want) {
		s.T.Errorf("%s: the next run is at %v, want %v", what, got, want)
	}
}

func TestRunsGoOnAfterAClockWasAhead(t *testing.T) {
	for _, ahead := range []time.Duration{10 * time.Hour, nodetest.Year, 50 * nodetest.Year} {
		s := newTimed(t, "*/10 * * * *", 0, 0)
		s.want("by a right clock", 10*time.Minute, "00:10")
		s.want("by the wrong clock", ahead, s.Now.Add(ahead).Format("15:04"))
		s.want("when the clock is set right", time.Minute-ahead)
		s.wantNext("then", 9*time.Minute)
		s.want("at the next time", 9*time.Minute, "00:20")
		s.want("in between", 5*time.Minute)
		s.want("at the time after that", 5*time.Minute, "00:30")
		s.want("when the time of the wrong run has passed", ahead, s.Now.Add(ahead).Format("15:04"))
		if j := s.Table.Job(s.spec.Name); j.Incarnation() != s.Now.UnixMilli() {
			t.Errorf("the job has the life %d and the timer %+v, want its time as its life again", j.Incarnation(), j.Timer)
		}
	}
}

func TestRunThatWasMadeEarlyIsMadeAtItsTime(t *testing.T) {
	s := newTimed(t, "0 3 * * *", 0, 0)
	s.want("by the wrong clock", 10*time.Hour, "03:00")
	s.want("when the clock is set right", -10*time.Hour)
	s.want("a minute before", 179*time.Minute)
	s.want("at its time", time.Minute, "03:00")
	s.want("after that", time.Hour)
}

func TestClockThatWasBehindRepeatsNoRun(t *testing.T) {
	for _, behind := range []time.Duration{10 * time.Hour, 50 * nodetest.Year} {
		s := newTimed(t, "0 3 * * *", 0, 0)
		s.want("by a right clock", 10*time.Hour, "03:00")
		s.want("by the wrong clock", -behind)
		s.want("when the clock is set right", behind)
		s.wantNext("then", 17*time.Hour)
		s.want("on the next day", 17*time.Hour, "03:00")
	}
}

// Whichever time of a job is in the future, the job runs again after whatever a user does, and without that.
func TestTimesInTheFutureDoNotCount(t *testing.T) {
	var none api.WriteOptions
	changed := func(s timed, schedule string) change.Change {
		spec := s.spec
		spec.Schedule = schedule
		return change.Replace(spec, none)
	}
	wrongs := map[string]func(timed) []change.Change{
		"a run": func(s timed) []change.Change {
			return []change.Change{change.Of(action.BeginRun{Job: s.spec.Name, ETag: s.Table.Job(s.spec.Name).ETag, Due: s.Now})}
		},
		"a skipped run": func(s timed) []change.Change {
			return []change.Change{change.Of(action.BeginRun{
				Job: s.spec.Name, ETag: s.Table.Job(s.spec.Name).ETag, Due: s.Now, Skip: true,
			})}
		},
		"a change": func(s timed) []change.Change { return []change.Change{changed(s, "0-59/10 * * * *")} },
		"a new job": func(s timed) []change.Change {
			return []change.Change{change.Remove(s.spec.Name, none), change.Create(s.spec, none)}
		},
	}
	mends := map[string]func(timed) []change.Change{
		"nothing":   func(timed) []change.Change { return nil },
		"a restart": func(s timed) []change.Change { return []change.Change{change.Restart(s.spec.Name, none)} },
		"a change":  func(s timed) []change.Change { return []change.Change{changed(s, "0,10,20 * * * *")} },
		"a new job": wrongs["a new job"],
	}
	for wrong, wrongly := range wrongs {
		for mend, mending := range mends {
			t.Run(wrong+", then "+mend, func(t *testing.T) {
				s := newTimed(t, "*/10 * * * *", 0, 0)
				for _, ch := range wrongly(timed{&nodetest.Node{Core: s.Core, Now: s.Now.Add(nodetest.Year)}, s.spec}) {
					nodetest.Put(t, s.Core, s.Replica, ch, s.Now.Add(nodetest.Year))
				}
				for _, ch := range mending(s) {
					nodetest.Put(t, s.Core, s.Replica, ch, s.Now)
				}
				if mend != "nothing" {
					s.wantNext("at once", 10*time.Minute)
				}
				s.want("at once", 0)
				s.want("at the next time", 10*time.Minute, "00:10")
				s.want("at the time after that", 10*time.Minute, "00:20")
			})
		}
	}
}

func TestWhoseClockBeginsRuns(t *testing.T) {
	const h = time.Hour
	for _, tt := range []struct {
		name         string
		others, rank int
		ahead        []time.Duration // the clocks that have answered
		after        time.Duration   // when the node begins the run; -1 is never
	}{
		{"alone", 0, 0, nil, 0},
		{"one of two", 1, 0, []time.Duration{-h}, 0},
		{"the other one of two", 1, 1, []time.Duration{h}, -1},
		{"a majority agrees", 2, 0, []time.Duration{0, h}, 0},
		{"ahead of a majority", 2, 0, []time.Duration{-h, -h}, -1},
		{"behind a majority", 2, 0, []time.Duration{nodetest.Year, nodetest.Year}, -1},
		{"two halves", 3, 0, []time.Duration{0, h, h}, 0},
		{"nobody answers", 2, 0, nil, 30 * time.Second},
		{"one of two others answers", 2, 0, []time.Duration{h}, 30 * time.Second},
		{"the second rank", 2, 1, []time.Duration{0, -h}, 10 * time.Second},
		{"the third rank", 2, 2, []time.Duration{0, -h}, 20 * time.Second},
		{"the second rank, a little ahead", 2, 1, []time.Duration{-20 * time.Second, -h}, 30 * time.Second},
		{"the second rank, ahead of a majority", 2, 1, []time.Duration{-h, -h}, -1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newTimed(t, "0 3 * * *", tt.others, tt.rank)
			s.Now = s.Now.Add(3 * time.Hour)
			s.Clock.SetComparison(tt.ahead, s.Now)
			for at := time.Duration(0); at < 2*time.Minute; at += time.Second {
				if at == tt.after {
					s.want("after "+at.String(), min(at, time.Second), "03:00")
				} else {
					s.want("after "+at.String(), min(at, time.Second))
				}
			}
		})
	}
}

func TestClockThatJumpsIsComparedFirst(t *testing.T) {
	s := newTimed(t, "0 3 * * *", 2, 0)
	s.Clock.SetComparison([]time.Duration{0, 0}, s.Now)
	s.want("before", time.Second)
	if s.Clock.ComparisonDue(s.Now) || !s.Clock.ComparisonDue(s.Now.Add(10*time.Hour)) || !s.Clock.ComparisonDue(s.Now.Add(-time.Hour)) {
		t.Error("clocks are to be compared just after they were, or not after a jump")
	}
	s.want("after the jump", 10*time.Hour)
	s.Clock.SetComparison([]time.Duration{0, 0}, s.Now)
	s.want("when the others have that time too", time.Second, "03:00")
}

func TestWrongClockForgetsNoHome(t *testing.T) {
	s := newTimed(t, "0 3 * * *", 0, 0)
	home, err := s.Keep(s.Table.Job("web").Slot(0), 1, []string{"/srv"}, nil, s.Now)
	if err != nil {
		t.Fatal(err)
	}
	s.MustTake(&home)
	nodetest.Put(t, s.Core, s.Replica, change.Remove("web", api.WriteOptions{}), s.Now)
	goneAfter := func(d, others time.Duration) bool {
		s.Now = s.Now.Add(d)
		s.Clock.SetComparison([]time.Duration{others}, s.Now)
		nodetest.Tick(s.Core, s.Now)
		s.Table.Apply(s.Now, s.Replica.Load(s.Now, s.Table.Outbox()...).Changed, nil)
		r, _ := s.Replica.Get(home.Key)
		return r.Removed
	}
	if goneAfter(time.Hour, 0) || goneAfter(nodetest.Year, -nodetest.Year) {
		t.Error("the home of a job that was removed an hour ago is gone")
	}
	if !goneAfter(time.Hour, 0) {
		t.Error("the home is still there after a year by all clocks")
	}
}
