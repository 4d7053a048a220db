package record

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/exitae337/orchestergo/api"
)

// crontab parses cron expressions of five fields, and names such as @daily.
var crontab = cron.NewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor)

// everyHour is the bit that package cron sets for a "*" field. It is tested on the hour field.
const everyHour = 1 << 63

// A Schedule is a parsed cron schedule with its time zone. It says when a batch job runs.
//
// Daylight saving time skips or repeats an hour. Scheduled times are therefore computed on a wall clock without such changes, and then
// converted to the time zone. A skipped time runs at the end of the gap, and a repeated time runs at its first occurrence, so each runs
// exactly once. A schedule whose hour field is "*" follows elapsed time instead, and also runs in the repeated hour.
type Schedule struct {
	fields *cron.SpecSchedule // the cron fields, evaluated in UTC as a wall clock that never changes
	zone   *time.Location
}

// Zones returns the time zone of a name, as [time.LoadLocation] does. It is passed in, since it may read a file.
type Zones func(name string) (*time.Location, error)

// ParseSchedule parses the schedule and the time zone of a job. The error is an [api.Error] that names the invalid field.
func ParseSchedule(job api.Job, zones Zones) (Schedule, error) {
	invalid := func(field, format string, args ...any) (Schedule, error) {
		fields := []api.FieldError{{Pointer: "#/" + field, Detail: fmt.Sprintf(format, args...)}}
		return Schedule{}, &api.Error{Code: api.Invalid, Detail: "the job is not valid", Fields: fields}
	}

	text := NormalizeSchedule(job.Schedule)
	loc, err := zones(job.TimeZone) // "" is UTC
	if err != nil || job.TimeZone == "Local" {
		return invalid("time_zone", "unknown time zone %.80q: expected a name such as Europe/Berlin", job.TimeZone)
	}
	if strings.HasPrefix(text, "TZ=") || strings.HasPrefix(text, "CRON_TZ=") {
		return invalid("schedule", "set the time zone with --time-zone, not in the schedule")
	}
	if strings.HasPrefix(text, "@every") {
		return invalid("schedule", `@every is not supported: use "*/5 * * * *" for every five minutes`)
	}

	read, err := crontab.Parse(text)
	fields, ok := read.(*cron.SpecSchedule)
	if err != nil && len(strings.Fields(text)) == 5 {
		return invalid("schedule", "invalid schedule %.80q: %.200v", job.Schedule, err)
	}
	if err != nil || !ok {
		return invalid("schedule", `%.80q is not a valid schedule: use five fields (minute, hour, day of the month, month, day of the week), `+
			`such as "0 3 * * *", or @daily`, text)
	}

	fields.Location = time.UTC
	s := Schedule{fields, loc}
	if s.Next(time.Unix(0, 0)).IsZero() {
		return invalid("schedule", "%.80q would never run: no such date exists", text)
	}
	return s, nil
}

// A cycle describes a cron field whose values wrap around, such as the day of the week.
type cycle struct {
	field       int      // its index in the expression
	first, last int      // the values that package cron accepts
	limit       int      // the highest value that users may write
	names       []string // of the values, from the first
}

// cycles has the hours, the months and the days of the week. Among the days, both 0 and 7 are Sunday, as in crontab(5).
var cycles = []cycle{
	{field: 1, first: 0, last: 23, limit: 23},
	{field: 3, first: 1, last: 12, limit: 12, names: strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec")},
	{field: 4, first: 0, last: 6, limit: 7, names: strings.Fields("sun mon tue wed thu fri sat")},
}

// NormalizeSchedule rewrites a cron expression into a form that package cron accepts. Sunday becomes 0 instead of 7, and a range that
// wraps around, such as fri-sun, becomes a list. Jobs are stored in this form, so that older nodes run them at the same times.
func NormalizeSchedule(schedule string) string {
	fields := strings.Fields(schedule)
	if len(fields) != 5 {
		return schedule
	}

	for _, c := range cycles {
		items := strings.Split(fields[c.field], ",")
		for i, item := range items {
			items[i] = c.unwrap(item)
		}
		fields[c.field] = strings.Join(items, ",")
	}

	if slices.Equal(fields, strings.Fields(schedule)) {
		return schedule
	}
	return strings.Join(fields, " ")
}

// unwrap expands an item of a cron field that goes past the field's last value into a list, so "fri-sun" becomes "5,6,0". Other items are
// returned unchanged, including invalid ones, which package cron rejects later.
func (c cycle) unwrap(item string) string {
	span, stepText, hasStep := strings.Cut(item, "/")
	if !hasStep {
		stepText = "1"
	}

	from, to, isRange := strings.Cut(span, "-")
	if !isRange {
		to = from
	}

	start, startOK := c.parse(from)
	end, endOK := c.parse(to)
	step, err := strconv.Atoi(stepText)
	if !startOK || !endOK || err != nil || step < 1 {
		return item
	}

	length := c.last - c.first + 1
	if end < start {
		end += length
	}
	if end <= c.last {
		return item
	}

	var values []string
	for v := start; v <= end; v++ {
		if (v-start)%step == 0 {
			values = append(values, strconv.Itoa(c.first+(v-c.first)%length))
		}
	}
	return strings.Join(values, ",")
}

// parse converts a number or a name such as "mon" to its value, and reports whether it is valid for the field.
func (c cycle) parse(text string) (int, bool) {
	if i := slices.Index(c.names, strings.ToLower(text)); i >= 0 {
		return c.first + i, true
	}
	v, err := strconv.Atoi(text)
	return v, err == nil && v >= c.first && v <= c.limit
}

// Next returns the first time of the schedule after t, in UTC, or the zero time if there is none.
func (s Schedule) Next(t time.Time) time.Time {
	if s.fields.Hour&everyHour != 0 {
		return s.nextElapsed(t)
	}

	for wall := wallClockAsUTC(t.In(s.zone)); ; {
		wall = s.fields.Next(wall)
		if wall.IsZero() {
			return wall
		}
		if at := s.at(wall); at.After(t) {
			return at
		}
	}
}

// nextElapsed implements Next for a schedule whose hour field is "*". It follows elapsed time, so there are no runs for an hour that
// daylight saving time skips, and a repeated hour gets its runs twice.
func (s Schedule) nextElapsed(t time.Time) time.Time {
	for {
		local := t.In(s.zone)
		wall := s.fields.Next(wallClockAsUTC(local))
		if wall.IsZero() {
			return wall
		}
		candidate := t.Add(wall.Sub(wallClockAsUTC(local)))
		_, transition := local.ZoneBounds()
		if transition.IsZero() || candidate.Before(transition) {
			return candidate.UTC()
		}

		// The UTC offset changes before the candidate time. Check the instant of the change, and then search on from there.
		if first := wallClockAsUTC(transition.In(s.zone)); s.fields.Next(first.Add(-time.Second)).Equal(first) {
			return transition.UTC()
		}
		t = transition
	}
}

// Last returns the latest scheduled time that is not after now. The lower bound must itself be a scheduled time, and is returned if there
// is no later one.
func (s Schedule) Last(lowerBound, now time.Time) time.Time {
	// A schedule can only be searched forward, so look back over a window that doubles until it contains a run.
	for window := time.Hour; ; window *= 2 {
		from, last := now.Add(-window), time.Time{}
		if !from.After(lowerBound) {
			from, last = lowerBound, lowerBound
		}
		for next := s.Next(from); !next.IsZero() && !next.After(now); next = s.Next(next) {
			last = next
		}
		if !last.IsZero() {
			return last
		}
	}
}

// wallClockAsUTC returns the local date and time of day of its argument, relabeled as UTC.
func wallClockAsUTC(t time.Time) time.Time {
	_, offset := t.Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// at converts a wall clock time in the schedule's zone to an instant. A time that daylight saving repeats maps to its first occurrence,
// and a skipped time maps to the end of the gap.
func (s Schedule) at(wall time.Time) time.Time {
	const day = 24 * time.Hour // no zone is further from UTC
	var t time.Time

	// Try the UTC offset of the day before, and then of the day after. This order finds the first occurrence first.
	for _, near := range []time.Duration{day, -day} {
		_, offset := wall.Add(-near).In(s.zone).Zone()
		t = wall.Add(-time.Duration(offset) * time.Second)
		if wallClockAsUTC(t.In(s.zone)).Equal(wall) {
			return t.UTC()
		}
	}

	// Neither offset fits, so the time was skipped. With the later offset, the instant falls just before the gap.
	_, gap := t.In(s.zone).ZoneBounds()
	return gap.UTC()
}
