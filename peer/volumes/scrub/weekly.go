package scrub

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	period        = 7 * 24 * time.Hour
	firstCheck    = 10 * time.Minute // the delay after the start: a machine that has just booted is busy
	checkInterval = time.Hour        // how often Run checks which replicas are due
	errorDelay    = 6 * time.Hour    // the delay before retrying a replica that could not be read

	// A background run reads slowRate bytes a second, or more if it would otherwise take longer than maxDuration. A run starts over after
	// a restart, so it has to fit into the working day of a machine that is switched off at night.
	slowRate    = 8 << 20
	maxDuration = 6 * time.Hour
)

// Run verifies and repairs each replica once a week, slowly and one at a time, until ctx ends.
func (s *Scrubber) Run(ctx context.Context) {
	known := map[string]*schedule{}
	for pause := firstCheck; timing.Sleep(ctx, pause); pause = checkInterval {
		before := known
		known = map[string]*schedule{}
		for _, volume := range s.cfg.Volumes() {
			known[volume] = before[volume]
			if known[volume] == nil {
				known[volume] = &schedule{}
			}
			s.runIfDue(ctx, volume, known[volume])
		}
	}
}

// A schedule decides when one replica is due for verification. seen and notBefore use the monotonic clock, which cannot be set.
type schedule struct {
	verified  time.Time // the time of the last verification, as stored with the replica
	seen      time.Time // when this process first saw that value of verified
	notBefore time.Time // the replica is not due before this time, whatever verified says
}

// due reports whether a replica has to be verified now, given the stored time of its last verification. The wall clock may be wrong now
// or may have been wrong then. So a replica is also due if the stored time is in the future, or has not changed for a week.
func (d *schedule) due(verified, now time.Time) bool {
	if d.seen.IsZero() || !verified.Equal(d.verified) {
		d.verified, d.seen = verified, now
	}
	if now.Before(d.notBefore) {
		return false
	}
	return verified.After(now) || now.Sub(verified) >= period || now.Sub(d.seen) >= period
}

// runIfDue verifies and repairs the replica of a volume if its schedule says so.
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
	v := r.get()
	switch {
	case ctx.Err() != nil:
	case err != nil:
		d.notBefore = time.Now().Add(errorDelay)
		log.WithError(err).Warn("a copy could not be verified")
	default:
		d.notBefore = time.Now().Add(period)
		log.WithField("state", v.State).WithField("reason", v.Reason).Info("checked a copy against its checksums")
	}
}

// slowly returns the pace of a background run.
func slowly(ctx context.Context) pace {
	var paid int64 // the bytes for which it has already slept
	return func(read, size int64) error {
		rate := max(slowRate, float64(size)/maxDuration.Seconds())
		wait := time.Duration(float64(read-paid) / rate * float64(time.Second))
		if wait < 10*time.Millisecond { // timers are not precise enough for less
			return ctx.Err()
		}
		paid = read
		timing.Sleep(ctx, wait)
		return ctx.Err()
	}
}
