package world

import (
	"fmt"
	"strings"
	"time"
)

// String describes an old copy: "n1 has an old copy of its volume data, last used 112 days ago (2026-09-01)".
func (o OldData) String() string {
	if o.shows {
		return fmt.Sprintf("%s has a copy of its volume %s, of %s", o.on, o.volume, o.until.UTC().Format(time.RFC3339))
	}
	what := "volume " + o.volume
	if o.volume == "" {
		what = "data (" + o.paths + ")"
	}
	ago := strings.TrimSuffix(o.age.Round(time.Minute).String(), "0s")
	if days := int(o.age.Hours() / 24); days > 1 {
		ago = fmt.Sprint(days, " days")
	}
	if o.age < time.Minute {
		ago = "a moment"
	}
	return fmt.Sprintf("%s has an old copy of its %s, last used %s ago (%s)", o.on, what, ago, o.until.UTC().Format(time.DateOnly))
}
