package console

import (
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// ParseTime parses the value s of a time flag: a duration before now, RFC 3339, seconds since 1970, or a date or time of day in the
// zone of now. A time of day means the last such time that has passed. "" and "0" give the zero time.
func ParseTime(flag, s string, now time.Time) (time.Time, error) {
	if s == "" || s == "0" {
		return time.Time{}, nil
	}
	if d, err := time.ParseDuration(s); err == nil && d >= 0 {
		return now.Add(-d), nil
	}

	if t, err := time.Parse(time.RFC3339Nano, s); err == nil {
		return t, nil
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && n > 0 && n < 1e11 {
		return time.Unix(n, 0), nil
	}

	for _, layout := range []string{"15:04", "15:04:05"} {
		if t, err := time.Parse(layout, s); err == nil {
			t = time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), t.Second(), 0, now.Location())
			if t.After(now) {
				t = t.AddDate(0, 0, -1)
			}
			return t, nil
		}
	}

	for _, layout := range []string{"2006-01-02T15:04", "2006-01-02T15:04:05", "2006-01-02 15:04", time.DateTime, time.DateOnly} {
		if t, err := time.ParseInLocation(layout, s, now.Location()); err == nil {
			return t, nil
		}
	}
	return time.Time{}, exit.Usagef("invalid %s %q: expected 10m (ago), 15:04, 2026-01-02T15:04, 2026-01-02T15:04:05Z or 1767366245", flag, s)
}
