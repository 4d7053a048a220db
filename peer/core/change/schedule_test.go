package change_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
)

func TestScheduleIsChecked(t *testing.T) {
	for _, tt := range []struct {
		schedule, zone string
		kind           api.JobType
		want           string
	}{
		{"0 3 * * *", "Europe/Berlin", api.BatchJob, ""},
		{"0 3 * * *", "", api.ServiceJob, "#/type only a batch job can have a schedule"},
		{"", "UTC", api.BatchJob, "#/time_zone requires a schedule"},
		{"0 3 * * *", "Berlin", api.BatchJob, `#/time_zone unknown time zone "Berlin"`},
		{"0 3 * * *", "Local", api.BatchJob, "#/time_zone"},
		{"*/10 * * * * *", "", api.BatchJob, `#/schedule "*/10 * * * * *" is not a valid schedule: use five fields`},
		{"CRON_TZ=UTC 0 3 * * *", "", api.BatchJob, "#/schedule set the time zone with --time-zone"},
		{"@every 1s", "", api.BatchJob, "#/schedule @every is not supported"},
		{"0 3 28-3 * *", "", api.BatchJob, `#/schedule invalid schedule "0 3 28-3 * *": beginning of range (28) beyond end`},
		{"0 3 * * 8-1", "", api.BatchJob, `#/schedule invalid schedule "0 3 * * 8-1"`},
		{"0 3 * * fri-sun/0", "", api.BatchJob, `#/schedule invalid schedule "0 3 * * fri-sun/0"`},
		{"0 0 30 2 *", "", api.BatchJob, `#/schedule "0 0 30 2 *" would never run`},
	} {
		job := api.NewJob()
		job.Name, job.Image = "report", "nginx"
		job.Type, job.Schedule, job.TimeZone = tt.kind, tt.schedule, tt.zone
		err := job.Validate()
		if err == nil {
			s := nodetest.New(t)
			_, err = nodetest.NextRecord(s.Core, change.Create(job, api.WriteOptions{}), s.Now)
		}
		got := ""
		if e := (*api.Error)(nil); errors.As(err, &e) && len(e.Fields) > 0 {
			got = e.Fields[0].Pointer + " " + e.Fields[0].Detail
		}
		if !strings.HasPrefix(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%q in %q: got %q, want %q", tt.schedule, tt.zone, got, tt.want)
		}
	}
}

func TestSevenIsSunday(t *testing.T) {
	s := nodetest.New(t)
	for days, want := range map[string]string{"7": "0", "5-7": "5,6,0", "fri-7": "5,6,0",
		"1,7": "1,0", "1-7/2": "1,3,5,0", "2-7/2": "2,4,6", "*/7": "*/7", "1-5": "1-5"} {
		j := jobOf("", "nightly")
		j.Type, j.Schedule = api.BatchJob, "0 3 * * "+days
		next, err := s.Editor().Next(change.Create(j, api.WriteOptions{}), s.Now)
		if err != nil || next.Spec.Schedule != "0 3 * * "+want {
			t.Errorf("the days %s: got %+v, %v; want them stored as %s", days, next, err, want)
		}
	}
}

// TestRangesWrapAround wants each schedule stored in the form that package cron parses.
func TestRangesWrapAround(t *testing.T) {
	s := nodetest.New(t)
	for schedule, want := range map[string]string{
		"0 3 * * fri-sun":     "0 3 * * 5,6,0",
		"0 3 * * wed,SAT-Sun": "0 3 * * wed,6,0",
		"0 3 * * 5-0":         "0 3 * * 5,6,0",
		"0 3 * * mon-sun/2":   "0 3 * * 1,3,5,0",
		"0 3 * * fri-mon":     "0 3 * * 5,6,0,1",
		"0 3 * * 7-2":         "0 3 * * 0,1,2",
		"0 3 * * sun-sun":     "0 3 * * sun-sun",
		"0 22-4/2 * * *":      "0 22,0,2,4 * * *",
		"0 3 1 nov-feb *":     "0 3 1 11,12,1,2 *",
		"0  3 * * mon-fri":    "0  3 * * mon-fri",
	} {
		j := jobOf("", "nightly")
		j.Type = api.BatchJob
		j.Schedule = schedule
		next, err := s.Editor().Next(change.Create(j, api.WriteOptions{}), s.Now)
		if err != nil || next.Spec.Schedule != want {
			t.Errorf("%s: got %+v, %v; want it stored as %s", schedule, next, err, want)
		}
	}
}

func TestLocaltimeIsNoZone(t *testing.T) {
	s, j := nodetest.New(t), jobOf("", "nightly")
	j.Type, j.Schedule, j.TimeZone = api.BatchJob, "@daily", "localtime"
	if _, err := s.Editor().Next(change.Create(j, api.WriteOptions{}), s.Now); api.CodeOf(err) != api.Invalid ||
		!strings.Contains(err.Error(), "can differ between nodes") {
		t.Errorf("got %v, want a refusal", err)
	}
}
