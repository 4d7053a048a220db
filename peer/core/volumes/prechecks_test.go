package volumes

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

var (
	errSilent = errors.New("no answer")
	errFormer = reason.New(reason.FormerClusterAgent, "/old").Err()
	otherRuns = reason.New(reason.OtherClusterRuns, "db.0", "c2", "pg")
)

// checkVerdict compares the result of a rule by its text, which users see.
func checkVerdict(t *testing.T, name string, got, want error) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s: got %v, want %v", name, got, want)
	}
}

func TestWhyFormerRuns(t *testing.T) {
	tasks := []string{"db.0"}
	for _, tt := range []struct {
		name          string
		agents, tasks []string
		want          *reason.Reason
	}{
		{"gone", nil, nil, nil},
		{"agent", []string{"/old"}, nil, reason.New(reason.FormerClusterAgent, "/old")},
		{"task", nil, tasks, reason.New(reason.FormerClusterRuns, reason.List(tasks), "c1")},
		{"the agent has to stop first", []string{"/old"}, tasks, reason.New(reason.FormerClusterAgent, "/old")},
	} {
		if got := WhyFormerClusterRuns("c1", tt.agents, tt.tasks); got.String() != tt.want.String() {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestMayTouchData(t *testing.T) {
	former := reason.New(reason.FormerHasData, "n1", errFormer).Err()
	for _, tt := range []struct {
		name string
		use  ForeignUse
		want error
	}{
		{"unused", ForeignUse{}, nil},
		{"former cluster", ForeignUse{FormerCluster: errFormer}, former},
		{"other cluster", ForeignUse{OtherCluster: otherRuns}, otherRuns.Err()},
		{"both", ForeignUse{FormerCluster: errFormer, OtherCluster: otherRuns}, former},
	} {
		checkVerdict(t, tt.name, MayTouchData("n1", tt.use), tt.want)
	}
	if got := MayTouchData("n1", ForeignUse{LookupErr: errSilent}); !errors.Is(got, errSilent) {
		t.Errorf("silent engine: got %v, want %v", got, errSilent)
	}
}

func TestGuardedMounts(t *testing.T) {
	for _, tt := range []struct {
		mount            api.Volume
		waits, exclusive bool
	}{
		{api.Volume{Type: "volume", Source: "pg"}, true, true},
		{api.Volume{Type: "volume", Source: "pg", ReadOnly: true}, false, true},
		{api.Volume{Type: "bind", Source: "/srv/pg"}, true, true},
		{api.Volume{Type: "bind", Source: "/srv/pg", ReadOnly: true}, false, false},
		{api.Volume{Type: "image", Source: "site"}, false, false},
	} {
		mounts := []api.Volume{tt.mount}
		if got := len(ExclusiveMounts(mounts)) == 1; got != tt.exclusive {
			t.Errorf("%v is exclusive: got %t, want %t", tt.mount, got, tt.exclusive)
		}
		if got := WaitsForFormerCluster(mounts); got != tt.waits {
			t.Errorf("%v waits: got %t, want %t", tt.mount, got, tt.waits)
		}
	}
}

func TestRevives(t *testing.T) {
	for _, tt := range []struct {
		name           string
		record         *record.Volume
		whole, damaged bool
	}{
		{"no record", nil, false, false},
		{"primary", &record.Volume{}, true, false},
		{"chosen by a person", &record.Volume{MayBeEmpty: true}, true, true},
		{"replica", &record.Volume{Copy: true}, false, false},
		{"removed", &record.Volume{Removed: true}, false, false},
		{"left behind", &record.Volume{LeftAt: time.Unix(1, 0)}, false, false},
	} {
		whole, damaged := LocalVolume{Record: tt.record}.ShouldFillFromCopy()
		if whole != tt.whole || damaged != tt.damaged {
			t.Errorf("%s: got %t, %t, want %t, %t", tt.name, whole, damaged, tt.whole, tt.damaged)
		}
	}
}

func TestMayReplace(t *testing.T) {
	inTheWay := reason.New(reason.BlockedByFormerData, "pg").Err()
	for _, tt := range []struct {
		name  string
		local LocalVolume
		has   Contents
		want  error
	}{
		{"not restored", LocalVolume{}, SomeData, nil},
		{"empty", LocalVolume{Restored: true}, NoData, nil},
		{"former data", LocalVolume{Restored: true}, SomeData, inTheWay},
		{"former replica", LocalVolume{Restored: true}, OnlyCopy, inTheWay},
		{"own data", LocalVolume{Restored: true, Record: &record.Volume{}}, SomeData, nil},
		{"removed record", LocalVolume{Restored: true, Record: &record.Volume{Removed: true}}, SomeData, inTheWay},
	} {
		tt.local.Name = "pg"
		checkVerdict(t, tt.name, tt.local.MayReplace(tt.has), tt.want)
	}
}

func TestMayAdopt(t *testing.T) {
	for _, tt := range []struct {
		name   string
		local  LocalVolume
		use    ForeignUse
		writer string
		want   error
	}{
		{"unused", LocalVolume{}, ForeignUse{}, "", nil},
		{"writer", LocalVolume{}, ForeignUse{}, "db", reason.New(reason.FoundInUse, "db", "pg", "n1").Err()},
		{"writer of an own volume", LocalVolume{Record: &record.Volume{}}, ForeignUse{}, "db", nil},
		{"writer after the loss of the table", LocalVolume{TableLost: true}, ForeignUse{}, "db", nil},
		{"other cluster", LocalVolume{Record: &record.Volume{}}, ForeignUse{OtherCluster: otherRuns}, "", otherRuns.Err()},
		{"former cluster", LocalVolume{}, ForeignUse{OtherCluster: otherRuns, FormerCluster: errFormer}, "", nil},
		{"silent engine", LocalVolume{}, ForeignUse{LookupErr: errSilent}, "", nil},
	} {
		tt.local.Name, tt.local.Node = "pg", "n1"
		checkVerdict(t, tt.name, tt.local.MayAdopt(tt.use, tt.writer), tt.want)
	}
}

func TestDataRecords(t *testing.T) {
	mounts := []api.Volume{{Type: "bind", Source: "/srv"}, api.NamedVolume("pg", "/data")}
	got := DataRecords(runtime.Labels{Job: "db", Slot: 2}, mounts)
	if want := []string{"h/db/2", record.VolumePrefix + "pg/"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
