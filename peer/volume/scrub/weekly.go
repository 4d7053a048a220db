package scrub

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
)

const (
	period        = 7 * 24 * time.Hour
	firstCheck    = 10 * time.Minute // a machine that has just started has other things to do
	checkInterval = time.Hour        // between two looks at which copies are due
	errorDelay    = 6 * time.Hour    // before a copy is tried again that could not be read

	// A copy is read at slowRate bytes a second, or faster if that would take longer than longest. A run begins anew after a
	// restart, so a machine that is on for a working day has to get through.
	slowRate    = 8 << 20
	maxDuration = 6 * time.Hour
)

// Run verifies each copy once a week, slowly and one at a time, until ctx ends.
func (s *Scrubber) Run(ctx context.Context) {
	known := map[string]*schedule{}
	for pause := firstCheck; sleep(ctx, pause) == nil; pause = checkInterval {
		before := known
		known = map[string]*schedule{}
		for _, volume := range s.cfg.Volumes() {
			if known[volume] = before[volume]; known[volume] == nil {
				known[volume] = &schedule{}
			}
			s.runIfDue(ctx, volume, known[volume])
		}
	}
}

// A schedule says when a copy is due. Its own times have readings of the monotonic clock, which nobody sets.
type schedule struct {
	verified  time.Time // as the copy has noted it
	seen      time.Time // when that was first read
	notBefore time.Time // it is not due before, whatever it has noted
}

// due reports whether a copy is to be verified that says that it last was at verified. The clock of the machine may be wrong, or
// may have been wrong then. So a time in the future proves nothing, and neither does one that has stood for a week.
func (d *schedule) due(verified, now time.Time) bool {
	if d.seen.IsZero() || !verified.Equal(d.verified) {
		d.verified, d.seen = verified, now
	}
	if now.Before(d.notBefore) {
		return false
	}
	return verified.After(now) || now.Sub(verified) >= period || now.Sub(d.seen) >= period
}

// runIfDue verifies and repairs the copy of a volume if it is time for that.
func (s *Scrubber) runIfDue(ctx context.Context, volume string, d *schedule) {
	log := s.cfg.Log.WithField("volume", volume)
	verified, err := s.cfg.Verified(ctx, volume)
	if err != nil {
		log.WithError(err).Debug("a copy cannot be verified now")
		return
	}
	if !d.due(verified, time.Now()) {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	end, err := s.begin(ctx, volume, cancel)
	if err != nil {
		return
	}
	defer end()
	r := &report{now: api.Verification{Volume: volume}}
	err = s.verify(ctx, r, true, slowly)
	switch v := r.get(); {
	case ctx.Err() != nil:
	case err != nil:
		d.notBefore = time.Now().Add(errorDelay)
		log.WithError(err).Warn("a copy could not be verified")
	default:
		d.notBefore = time.Now().Add(period)
		log.WithField("state", v.State).WithField("reason", v.Reason).Info("a copy was read against its checksums")
	}
}

// slowly returns the pace of a reading in the background.
func slowly(ctx context.Context) pace {
	var paid int64 // bytes for which it has waited
	return func(read, size int64) error {
		rate := max(slowRate, float64(size)/maxDuration.Seconds())
		wait := time.Duration(float64(read-paid) / rate * float64(time.Second))
		if wait < 10*time.Millisecond { // timers are no finer
			return ctx.Err()
		}
		paid = read
		return sleep(ctx, wait)
	}
}
