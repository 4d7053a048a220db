package output

import "time"

// ClockFormat returns the layout for printing t: only the time if t is on the same day as now, and otherwise date and time.
func ClockFormat(now, t time.Time) string {
	if t.In(now.Location()).Format(time.DateOnly) == now.Format(time.DateOnly) {
		return time.TimeOnly
	}
	return time.DateTime
}

// TimeOrZero returns *t, or the zero time if t is nil.
func TimeOrZero(t *time.Time) time.Time {
	if t == nil {
		return time.Time{}
	}
	return *t
}
