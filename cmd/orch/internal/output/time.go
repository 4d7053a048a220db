package output

import (
	"fmt"
	"time"
)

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

// Span formats a duration in its largest unit, rounded down: "4s", "3m", "2h" or "5d".
func Span(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(max(0, d).Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%dm", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh", int(d.Hours()))
	}
	return fmt.Sprintf("%dd", int(d.Hours()/24))
}

// Since formats the time from t to now as [Span] does, or returns "-" if t is zero.
func Since(now, t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return Span(now.Sub(t))
}

// Ago formats the time from t to now as "3m ago", or as "now" if it is under two seconds. It returns "-" if t is zero.
func Ago(now, t time.Time) string {
	switch {
	case t.IsZero():
		return "-"
	case now.Sub(t) < 2*time.Second:
		return "now"
	}
	return Since(now, t) + " ago"
}

// Timestamp formats t in RFC 3339 in UTC, or returns "" if t is zero.
func Timestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}
