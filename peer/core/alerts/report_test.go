package alerts_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// Each step is a report that comes so many seconds after noon, from a node whose clock is a year behind.
func TestHeard(t *testing.T) {
	theirs := noon.AddDate(-1, 0, 0)
	port := func(number int, age time.Duration) alerts.Condition {
		return alerts.Condition{Fact: alerts.ClosedPort{Port: number}, Since: theirs.Add(-age)}
	}
	var h alerts.ReceivedConditions
	for _, step := range []struct {
		what string
		at   int // seconds
		boot string
		seq  uint64
		has  []alerts.Condition
		want string
	}{
		{"the first report", 0, "a", 2, []alerts.Condition{port(80, time.Minute)}, "80 11:59:00 "},
		{"one that was overtaken", 1, "a", 1, nil, "80 11:59:00 "},
		{"another condition", 5, "a", 3, []alerts.Condition{port(81, 0), port(80, time.Hour)}, "80 11:59:00 81 12:00:05 "},
		{"the next boot has not looked", 10, "b", 0, nil, "80 11:59:00 81 12:00:05 "},
		{"it has found nothing yet", 20, "b", 1, nil, "80 11:59:00 81 12:00:05 "},
		{"it has found one again", 25, "b", 2, []alerts.Condition{port(81, 0)}, "80 11:59:00 81 12:00:05 "},
		{"the other has ended", 40, "b", 2, nil, "81 12:00:05 "},
		{"all have ended", 45, "b", 3, nil, ""},
	} {
		now, got := noon.Add(time.Duration(step.at)*time.Second), ""
		h = h.With(alerts.NewReport(step.boot, step.seq, step.has, theirs), now)
		for _, c := range h.Conditions(now) {
			got += strconv.Itoa(c.Fact.(alerts.ClosedPort).Port) + " " + c.Since.Format(time.TimeOnly) + " "
		}
		if got != step.want {
			t.Errorf("%s: got %q, want %q", step.what, got, step.want)
		}
	}
}

func TestManyConditionsFitOneFrame(t *testing.T) {
	found := []alerts.Condition{{Fact: alerts.MixedVersions{}}}
	for port := range 5000 {
		found = append(found, alerts.Condition{Fact: alerts.ClosedPort{Job: "web", Port: port, Why: strings.Repeat("<", 4000)}})
	}
	kept := alerts.PrepareConditions(nil, found, noon)
	if got := kept[len(kept)-1].Fact; got != (alerts.MixedVersions{}) {
		t.Errorf("the last condition is %T, want that the ports do not crowd out %s", got, api.AlertVersionsVary)
	}
	b, err := json.Marshal(alerts.NewReport("a", 1, alerts.PrepareConditions(nil, found[1:], noon), noon))
	if err != nil || len(b) > wire.MaxFrame {
		t.Errorf("the report has %d bytes, %v, want at most %d", len(b), err, wire.MaxFrame)
	}
}

func TestDiskLow(t *testing.T) {
	const gib = 1 << 30
	was := []alerts.Condition{{Fact: alerts.LowDisk{Dir: alerts.DataDisk}}}
	for _, tt := range []struct {
		disk         world.Disk
		begins, goes bool // whether the condition begins, and whether it goes on
	}{
		{world.Disk{}, false, false},
		{world.Disk{Free: 9 * gib, Size: 100 * gib}, true, true},
		{world.Disk{Free: 12 * gib, Size: 100 * gib}, false, true},
		{world.Disk{Free: 13 * gib, Size: 100 * gib}, false, false},
		{world.Disk{Free: 30 * gib, Size: 8000 * gib}, false, false},
		{world.Disk{Free: 19 * gib, Size: 8000 * gib}, true, true},
		{world.Disk{Free: 50 * gib, Size: 100 * gib, FreeInodes: 99, Inodes: 1000}, true, true},
	} {
		begins, goes := alerts.DiskLow(alerts.DataDisk, tt.disk, nil) != nil, alerts.DiskLow(alerts.DataDisk, tt.disk, was) != nil
		if begins != tt.begins || goes != tt.goes {
			t.Errorf("%+v: begins %t and goes on %t, want %t and %t", tt.disk, begins, goes, tt.begins, tt.goes)
		}
	}
}

// FuzzReport takes what another node may send as its report.
func FuzzReport(f *testing.F) {
	for _, age := range []int64{0, -1, 1 << 62} {
		f.Add(fmt.Appendf(nil, `{"boot":"a","seq":1,"conditions":[{"kind":"z"},{"kind":"disk_low","age":%d},{"kind":"z"}]}`, age))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var r alerts.Report
		if wire.Unmarshal(b, &r) != nil {
			return
		}
		got := alerts.ReceivedConditions{}.With(r, noon).Conditions(noon)
		if len(got) > alerts.MaxConditions || len(slices.CompactFunc(slices.Clone(got), alerts.Same)) != len(got) ||
			slices.ContainsFunc(got, func(c alerts.Condition) bool { return c.Since.After(noon) }) {
			t.Errorf("got %+v, want at most %d conditions that differ and have begun", got, alerts.MaxConditions)
		}
	})
}
