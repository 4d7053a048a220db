package record_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// The clocks of Berlin leave out 02:00 to 03:00 on 29 March 2026, and have it twice on 25 October.
func TestScheduleNext(t *testing.T) {
	for _, tt := range []struct {
		what, schedule, zone, after string
		want                        string // the next runs, in UTC
	}{
		{"every night", "0 3 * * *", "", "2026-03-01T12:00:00Z", "03-02T03:00 03-03T03:00"},
		{"a name", "@weekly", "", "2026-03-01T12:00:00Z", "03-08T00:00 03-15T00:00"},
		{"a step in the day of the month", "0 3 */2 * 1", "", "2026-03-01T12:00:00Z", "03-09T03:00 03-23T03:00 04-13T03:00"},
		{"a step in the day of the week", "0 3 1 * */2", "", "2026-03-01T12:00:00Z", "08-01T03:00 09-01T03:00"},
		{"a step in a range of days", "0 3 1-31/2 * 1", "", "2026-03-01T12:00:00Z", "03-02T03:00 03-03T03:00 03-05T03:00"},
		{"a leap day that is a Sunday", "0 3 29 2 */7", "", "2004-03-01T12:00:00Z", "02-29T03:00"},
		{"a zone", "0 3 * * *", "Europe/Berlin", "2026-03-27T12:00:00Z", "03-28T02:00 03-29T01:00 03-30T01:00"},
		{"a time that is left out", "30 2 * * *", "Europe/Berlin", "2026-03-28T00:00:00Z", "03-28T01:30 03-29T01:00 03-30T00:30"},
		{"several of them", "*/20 2 * * *", "Europe/Berlin", "2026-03-28T01:30:00Z", "03-28T01:40 03-29T01:00 03-30T00:00"},
		{"a time that comes twice", "30 2 * * *", "Europe/Berlin", "2026-10-24T12:00:00Z", "10-25T00:30 10-26T01:30"},
		{"between the two", "30 2 * * *", "Europe/Berlin", "2026-10-25T01:10:00Z", "10-26T01:30"},
		{"every half hour in spring", "*/30 * * * *", "Europe/Berlin", "2026-03-29T00:10:00Z", "03-29T00:30 03-29T01:00 03-29T01:30"},
		{"every hour in autumn", "15 * * * *", "Europe/Berlin", "2026-10-24T23:30:00Z", "10-25T00:15 10-25T01:15 10-25T02:15"},
		{"a change by half an hour", "@hourly", "Australia/Lord_Howe", "2026-04-04T13:30:00Z", "04-04T14:00 04-04T15:30 04-04T16:30"},
		{"a midnight that is left out", "0 0 * * *", "Asia/Beirut", "2026-03-28T12:00:00Z", "03-28T22:00 03-29T21:00"},
	} {
		s, err := record.ParseSchedule(api.Job{Schedule: tt.schedule, TimeZone: tt.zone}, time.LoadLocation)
		if err != nil {
			t.Fatal(err)
		}
		at, err := time.Parse(time.RFC3339, tt.after)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for range strings.FieldsSeq(tt.want) {
			at = s.Next(at)
			got = append(got, at.Format("01-02T15:04"))
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %s, want %s", tt.what, got, tt.want)
		}
	}
}

// After years without any node, the last run is found as quickly as after a minute.
func TestScheduleLast(t *testing.T) {
	now := time.Date(2026, 8, 1, 12, 0, 30, 0, time.UTC)
	for schedule, want := range map[string]time.Time{
		"* * * * *": now.Truncate(time.Minute), "0 3 1 * *": time.Date(2026, 8, 1, 3, 0, 0, 0, time.UTC),
		"0 0 29 2 *": time.Date(2024, 2, 29, 0, 0, 0, 0, time.UTC),
	} {
		s, err := record.ParseSchedule(api.Job{Schedule: schedule}, time.LoadLocation)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Last(s.Next(now.AddDate(-5, 0, 0)), now); !got.Equal(want) {
			t.Errorf("%s: the last run is %s, want %s", schedule, got, want)
		}
	}
}
