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

// starBit is the bit that package cron sets for a "*" field. If either day field has it, a day must match both of them.
const starBit = 1 << 63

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
	zone, err := zones(job.TimeZone) // "" is UTC
	if err != nil || job.TimeZone == "Local" {
		return Schedule{}, invalidFieldf("time_zone", "unknown time zone %.80q: expected a name such as Europe/Berlin", job.TimeZone)
	}

	fields, err := parseCronFields(job.Schedule)
	if err != nil {
		return Schedule{}, err
	}

	schedule := Schedule{fields: fields, zone: zone}
	firstRun := schedule.Next(time.Unix(0, 0))
	if firstRun.IsZero() {
		return Schedule{}, invalidFieldf("schedule", "%.80q would never run: no such date exists", NormalizeSchedule(job.Schedule))
	}

	// In cron, a day field that begins with a star counts as unrestricted even with a step. This follows the check above, so that every
	// stored schedule stays valid.
	words := strings.Fields(job.Schedule)
	if len(words) == cronFieldCount && (words[2][0] == '*' || words[4][0] == '*') {
		fields.Dom |= starBit
	}
	return schedule, nil
}

// cronFieldCount is the number of fields in a cron expression.
const cronFieldCount = 5

// parseCronFields parses a cron expression into fields that are evaluated in UTC.
func parseCronFields(expression string) (*cron.SpecSchedule, error) {
	text := NormalizeSchedule(expression)
	if strings.HasPrefix(text, "TZ=") || strings.HasPrefix(text, "CRON_TZ=") {
		return nil, invalidFieldf("schedule", "set the time zone with --time-zone, not in the schedule")
	}
	if strings.HasPrefix(text, "@every") {
		return nil, invalidFieldf("schedule", `@every is not supported: use "*/5 * * * *" for every five minutes`)
	}

	const usage = `%.80q is not a valid schedule: use five fields (minute, hour, day of the month, month, day of the week), ` +
		`such as "0 3 * * *", or @daily`
	parsed, err := crontab.Parse(text)
	if err != nil {
		if len(strings.Fields(text)) != cronFieldCount {
			return nil, invalidFieldf("schedule", usage, text)
		}
		return nil, invalidFieldf("schedule", "invalid schedule %.80q: %.200v", expression, err)
	}

	fields, ok := parsed.(*cron.SpecSchedule)
	if !ok {
		return nil, invalidFieldf("schedule", usage, text)
	}
	fields.Location = time.UTC
	return fields, nil
}

// invalidFieldf returns the API error for a job with an invalid field.
func invalidFieldf(field, format string, args ...any) error {
	fields := []api.FieldError{{Pointer: "#/" + field, Detail: fmt.Sprintf(format, args...)}}
	return &api.Error{Code: api.Invalid, Detail: "the job is not valid", Fields: fields}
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

// NormalizeSchedule rewrites a cron expression into a form that package cron accepts. Sunday becomes 0 instead of 7, and a range that wraps
// around, such as fri-sun, becomes a list. Jobs are stored in this form.
func NormalizeSchedule(schedule string) string {
	fields := strings.Fields(schedule)
	if len(fields) != cronFieldCount {
		return schedule
	}

	normalized := slices.Clone(fields)
	for _, c := range cycles {
		items := strings.Split(fields[c.field], ",")
		for i, item := range items {
			items[i] = c.unwrap(item)
		}
		normalized[c.field] = strings.Join(items, ",")
	}

	if slices.Equal(normalized, fields) {
		return schedule // keep the original spacing
	}
	return strings.Join(normalized, " ")
}

// unwrap expands an item of a cron field that goes past the field's last value into a list, so "fri-sun" becomes
// "5,6,0". Other items are returned unchanged.
func (c cycle) unwrap(item string) string {
	span, ok := c.parseRange(item)
	if !ok {
		return item // package cron handles or rejects it later
	}
	if span.end <= c.last {
		return item
	}

	var values []string
	for offset := 0; offset <= span.end-span.start; offset += span.step {
		value := c.wrap(span.start + offset)
		values = append(values, strconv.Itoa(value))
	}
	return strings.Join(values, ",")
}

// A cronRange is a parsed item of a cron field, such as "1-5/2". It includes both ends.
type cronRange struct{ start, end, step int }

// parseRange parses an item of the form START[-END][/STEP], and reports whether it is valid.
func (c cycle) parseRange(item string) (cronRange, bool) {
	bounds, stepText, hasStep := strings.Cut(item, "/")
	if !hasStep {
		stepText = "1"
	}
	step, err := strconv.Atoi(stepText)
	if err != nil || step < 1 {
		return cronRange{}, false
	}

	startText, endText, hasEnd := strings.Cut(bounds, "-")
	if !hasEnd {
		endText = startText
	}
	start, startOK := c.parse(startText)
	end, endOK := c.parse(endText)
	if !startOK || !endOK {
		return cronRange{}, false
	}

	// A range that wraps around ends in the next cycle: the hours 22-2 become 22-26.
	if end < start {
		end += c.length()
	}
	return cronRange{start: start, end: end, step: step}, true
}

// length returns the number of distinct values of the field.
func (c cycle) length() int { return c.last - c.first + 1 }

// wrap maps a value into the field's range, so that hour 26 becomes 2.
func (c cycle) wrap(value int) int { return c.first + (value-c.first)%c.length() }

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
	runsEveryHour := s.fields.Hour&starBit != 0
	if runsEveryHour {
		return s.nextElapsed(t)
	}

	wall := s.wallClockAt(t)
	for {
		wall = s.nextWall(wall)
		if wall.IsZero() {
			return time.Time{}
		}

		// In an hour that daylight saving time repeats, a later wall clock time may already have passed.
		if next := s.instantOf(wall); next.After(t) {
			return next
		}
	}
}

// nextWall returns the first wall clock time after the given one that matches the cron fields, or the zero time. Package cron searches
// five years, but a date can take forty to fall on a given day of the week.
func (s Schedule) nextWall(wall time.Time) time.Time {
	for years := 0; years < 40; years += 5 {
		if next := s.fields.Next(wall.AddDate(years, 0, 0)); !next.IsZero() {
			return next
		}
	}
	return time.Time{}
}

// nextElapsed implements Next for a schedule whose hour field is "*". It follows elapsed time, so there are no runs for an hour that
// daylight saving time skips, and a repeated hour gets its runs twice.
func (s Schedule) nextElapsed(t time.Time) time.Time {
	from := t
	for {
		wall := s.wallClockAt(from)
		nextWall := s.nextWall(wall)
		if nextWall.IsZero() {
			return time.Time{}
		}

		// The candidate is right if the zone's UTC offset stays the same until then.
		candidate := from.Add(nextWall.Sub(wall))
		_, offsetChange := from.In(s.zone).ZoneBounds()
		if offsetChange.IsZero() || candidate.Before(offsetChange) {
			return candidate.UTC()
		}

		// Otherwise continue the search at the change, which may itself be a scheduled time.
		if s.matches(offsetChange) {
			return offsetChange.UTC()
		}
		from = offsetChange
	}
}

// matches reports whether the wall clock time at t matches the cron fields.
func (s Schedule) matches(t time.Time) bool {
	wall := s.wallClockAt(t)
	justBefore := wall.Add(-time.Second)
	return s.fields.Next(justBefore).Equal(wall)
}

// Last returns the latest scheduled time that is not after now. The lower bound must itself be a scheduled time, and is returned if there
// is no later one.
func (s Schedule) Last(lowerBound, now time.Time) time.Time {
	// A schedule can only be searched forward, so look back over a window that doubles until it contains a run.
	for window := time.Hour; now.Add(-window).After(lowerBound); window *= 2 {
		if last := s.lastBetween(now.Add(-window), now); !last.IsZero() {
			return last
		}
	}

	// The window has reached the lower bound.
	if last := s.lastBetween(lowerBound, now); !last.IsZero() {
		return last
	}
	return lowerBound
}

// lastBetween returns the latest scheduled time in the interval (from, to], or the zero time if there is none.
func (s Schedule) lastBetween(from, to time.Time) time.Time {
	var last time.Time
	next := s.Next(from)
	for !next.IsZero() && !next.After(to) {
		last = next
		next = s.Next(next)
	}
	return last
}

// offsetAt returns the UTC offset of the schedule's zone at t.
func (s Schedule) offsetAt(t time.Time) time.Duration {
	_, seconds := t.In(s.zone).Zone()
	return time.Duration(seconds) * time.Second
}

// wallClockAt returns the date and time of day in the schedule's zone at t, relabeled as UTC.
func (s Schedule) wallClockAt(t time.Time) time.Time { return t.UTC().Add(s.offsetAt(t)) }

// instantOf converts a wall clock time in the schedule's zone to an instant. A time that daylight saving repeats maps
// to its first occurrence, and a skipped time maps to the end of the gap.
func (s Schedule) instantOf(wall time.Time) time.Time {
	const day = 24 * time.Hour // no zone is further from UTC

	// Try the UTC offset of the day before first, to find the first occurrence of a repeated time.
	oldOffset := s.offsetAt(wall.Add(-day))
	withOldOffset := wall.Add(-oldOffset)
	if s.wallClockAt(withOldOffset).Equal(wall) {
		return withOldOffset.UTC()
	}

	newOffset := s.offsetAt(wall.Add(day))
	withNewOffset := wall.Add(-newOffset)
	if s.wallClockAt(withNewOffset).Equal(wall) {
		return withNewOffset.UTC()
	}

	// Neither offset fits, so the time was skipped. With the new offset, the instant falls just before the gap.
	_, endOfGap := withNewOffset.In(s.zone).ZoneBounds()
	return endOfGap.UTC()
}
