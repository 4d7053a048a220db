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

// everyHour is the bit by which package cron marks a field that is a star, here that of the hours.
const everyHour = 1 << 63

// A Schedule is a parsed cron schedule with its time zone. It says when a batch job runs.
//
// With daylight saving time an hour is left out, or comes twice. So the times of a schedule are found on a wall clock that never
// changes, and each is then looked up in the time zone. A time that was left out is taken to be the end of the gap, and one that
// comes twice is the first of the two, so that each gives one run. A schedule for every hour goes by elapsed time instead, and
// also runs in the repeated hour.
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

// A cycle is a field of a cron expression whose values begin again after the last one.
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

// NormalizeSchedule returns the cron expression in a form that package cron accepts: Sunday is not 7, and a range that wraps
// around, such as fri-sun, is a list. Jobs are stored so, and nodes of earlier releases therefore run them at the same times.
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

// unwrap returns the list of the values of an item that goes past the end of the cycle. It returns other items as they are, also
// wrong ones, which package cron refuses.
func (c cycle) unwrap(item string) string {
	span, by, hasStep := strings.Cut(item, "/")
	if !hasStep {
		by = "1"
	}
	from, to, isRange := strings.Cut(span, "-")
	if !isRange {
		to = from
	}
	start, startOK := c.parse(from)
	end, endOK := c.parse(to)
	step, err := strconv.Atoi(by)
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

// parse returns the value of a number or a name, and whether the cycle has it.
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
	for wall := onWall(t.In(s.zone)); ; {
		wall = s.fields.Next(wall)
		if wall.IsZero() {
			return wall
		}
		if at := s.at(wall); at.After(t) {
			return at
		}
	}
}

// nextElapsed is Next for a schedule that runs in every hour, and goes by elapsed time. It passes over an hour that daylight
// saving time leaves out, and runs both times in one that is repeated.
func (s Schedule) nextElapsed(t time.Time) time.Time {
	for {
		local := t.In(s.zone)
		wall := s.fields.Next(onWall(local))
		if wall.IsZero() {
			return wall
		}
		at := t.Add(wall.Sub(onWall(local)))
		_, change := local.ZoneBounds()
		if change.IsZero() || at.Before(change) {
			return at.UTC()
		}
		if first := onWall(change.In(s.zone)); s.fields.Next(first.Add(-time.Second)).Equal(first) {
			return change.UTC()
		}
		t = change
	}
}

// Last returns the latest time of the schedule that is not after now. First must be a time of the schedule, and is the earliest
// result.
func (s Schedule) Last(first, now time.Time) time.Time {
	for back := time.Hour; ; back *= 2 {
		from, last := now.Add(-back), time.Time{}
		if !from.After(first) {
			from, last = first, first
		}
		for next := s.Next(from); !next.IsZero() && !next.After(now); next = s.Next(next) {
			last = next
		}
		if !last.IsZero() {
			return last
		}
	}
}

// onWall returns what a wall clock in the zone of t shows at t, as if it were a time in UTC.
func onWall(t time.Time) time.Time {
	_, offset := t.Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// at returns the instant at which a wall clock in the schedule's zone shows wall: the first if it does so twice, and the end of
// the gap if it skips that time.
func (s Schedule) at(wall time.Time) time.Time {
	const day = 24 * time.Hour // no zone is further from UTC
	var t time.Time
	for _, near := range []time.Duration{day, -day} { // so that the first of two comes first
		_, offset := wall.Add(-near).In(s.zone).Zone()
		t = wall.Add(-time.Duration(offset) * time.Second)
		if onWall(t.In(s.zone)).Equal(wall) {
			return t.UTC()
		}
	}
	_, gap := t.In(s.zone).ZoneBounds() // by the later offset, it is before the gap
	return gap.UTC()
}
