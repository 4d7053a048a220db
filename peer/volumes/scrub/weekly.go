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
	checkInterval = time.Hour        // how often Run checks which copies are due
	errorDelay    = 6 * time.Hour    // the delay before retrying a copy that could not be read

	// A background run reads slowRate bytes a second, or more if it would otherwise take longer than maxDuration. A run starts over after
	// a restart, so it has to fit into the working day of a machine that is switched off at night.
	slowRate    = 8 << 20
	maxDuration = 6 * time.Hour
)

// Run verifies and repairs each copy once a week, slowly and one at a time, until ctx ends.
func (s *Scrubber) Run(ctx context.Context) {
	schedules := map[string]*schedule{}
	pause := firstCheck
	for timing.Sleep(ctx, pause) {
		schedules = s.runAllDue(ctx, schedules)
		pause = checkInterval
	}
}

// runAllDue verifies the copies that are due. It takes the schedules of the previous round, and returns those of the
// volumes that exist now.
func (s *Scrubber) runAllDue(ctx context.Context, previous map[string]*schedule) map[string]*schedule {
	schedules := map[string]*schedule{}
	for _, volume := range s.cfg.Volumes() {
		sched := previous[volume]
		if sched == nil {
			sched = &schedule{}
		}
		schedules[volume] = sched
		s.runIfDue(ctx, volume, sched)
	}
	return schedules
}

// A schedule decides when one copy is due for verification. observedAt and notBefore use the monotonic clock, which cannot be set.
type schedule struct {
	verified   time.Time // the time of the last verification, as stored with the copy
	observedAt time.Time // when this process first saw that value of verified
	notBefore  time.Time // the copy is not due before this time, whatever verified says
}

// isDue reports whether a copy has to be verified now, given the stored time of its last verification.
func (s *schedule) isDue(verified, now time.Time) bool {
	// Remember when this process first saw the stored time.
	if s.observedAt.IsZero() || !verified.Equal(s.verified) {
		s.verified = verified
		s.observedAt = now
	}

	if now.Before(s.notBefore) {
		return false
	}
	if now.Sub(verified) >= period {
		return true
	}

	// The wall clock may be wrong now, or may have been wrong when the time was stored.
	inFuture := verified.After(now)
	unchangedForPeriod := now.Sub(s.observedAt) >= period
	return inFuture || unchangedForPeriod
}

// runIfDue verifies and repairs the copy of a volume if its schedule says so.
func (s *Scrubber) runIfDue(ctx context.Context, volume string, sched *schedule) {
	log := s.cfg.Log.WithField("volume", volume)
	verified, err := s.cfg.LastVerified(ctx, volume)
	if err != nil {
		log.WithError(err).Debug("cannot verify the volume copy now")
		return
	}
	if !sched.isDue(verified, time.Now()) {
		return
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	end, err := s.begin(ctx, volume, cancel)
	if err != nil {
		return // ctx has ended
	}
	defer end()

	progress := &report{current: api.Verification{Volume: volume}}
	err = s.verify(ctx, progress, verifyOptions{repair: true, newPace: backgroundPace})
	if ctx.Err() != nil {
		return // the run was interrupted, so leave the schedule as it is
	}
	if err != nil {
		sched.notBefore = time.Now().Add(errorDelay)
		log.WithError(err).Warn("failed to verify the volume copy")
		return
	}

	sched.notBefore = time.Now().Add(period)
	result := progress.get()
	log.WithField("state", result.State).WithField("reason", result.Reason).Info("checked a copy against its checksums")
}

// backgroundPace returns a rate limiter for background verification. It allows slowRate bytes per second, or more if that
// is needed to finish within maxDuration.
func backgroundPace(ctx context.Context) pace {
	var readAtLastSleep int64
	return func(read, size int64) error {
		bytesPerSecond := max(slowRate, float64(size)/maxDuration.Seconds())
		seconds := float64(read-readAtLastSleep) / bytesPerSecond
		wait := time.Duration(seconds * float64(time.Second))
		if wait < 10*time.Millisecond { // timers are not precise enough for less
			return ctx.Err()
		}

		readAtLastSleep = read
		timing.Sleep(ctx, wait)
		return ctx.Err()
	}
}
