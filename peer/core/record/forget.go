package record

import "time"

// The home of a slot stays when its job is removed, so that a new job of that name finds its data again. But jobs
// with names of their own come and go by the thousand, so it does not stay for ever.

const homeWeeks = 4 // a home goes so many times Config.Forget after its job was removed; that of a batch job after one

// Expire returns the version of a home that says since when its job is removed, or that it is there again, or that
// the home is removed too. It returns nil if h says all that. J is the job of that name, or nil.
func (h *Pin) Expire(j *Job, week time.Duration, now time.Time) *Pin {
	next := *h
	switch exists := j != nil && !j.Removed; {
	case h.Removed, exists && h.Forget.IsZero():
		return nil
	case exists:
		next.Forget = time.Time{}
	case h.Node == "" && len(h.Left) == 0, !h.Forget.IsZero() && now.After(h.Forget):
		next = Pin{Removed: true, Key: h.Key, Stamp: h.Stamp}
	case h.Forget.IsZero() && j != nil && j.Lifecycle().Batch:
		next.Forget = now.Add(week).UTC()
	case h.Forget.IsZero():
		next.Forget = now.Add(homeWeeks * week).UTC()
	default:
		return nil
	}
	return &next
}
