package record

import (
	"strings"
	"time"
)

// ByName compares two jobs by their names.
func ByName(a, b *Job) int { return strings.Compare(a.Spec.Name, b.Spec.Name) }

// TimeOrNil returns t in UTC, or nil if it is zero.
func TimeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}
