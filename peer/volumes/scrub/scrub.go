// Package scrub verifies the copies on a node against their checksums, and has damaged blocks fetched again: on request, and slowly in
// the background once a week.
//
// A node cannot repair a copy by itself. It records the damage with the copy, and the volume's primary resends the blocks with its
// next updates. This package asks the primary for those updates at once, and verifies the copy again afterwards.
package scrub

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	reportEvery = 250 * time.Millisecond
	maxFiles    = 100 // the most damaged files that a report names

	minRetryDelay = time.Second      // the wait after the first request for an update; it doubles each time
	maxRetryDelay = 10 * time.Second // the longest such wait; each update may freeze the primary's tasks
	repairTimeout = 2 * time.Minute  // how long to wait for a primary that makes no progress
)

// Config configures a Scrubber. All fields are required.
type Config struct {
	// Volumes lists the volumes of which this node has copies.
	Volumes func() []string
	// Verify reads a copy, records which files differ from their checksums, and returns their paths. It calls progress with the bytes
	// read so far and the total, and stops if that returns an error.
	Verify func(ctx context.Context, volume string, progress func(read, size int64) error) (damaged []string, err error)
	// LastVerified returns when Verify last read a copy to its end, or the zero time.
	LastVerified func(ctx context.Context, volume string) (time.Time, error)
	// Check returns an error as long as a copy has recorded damage that is not repaired. It must be cheap.
	Check func(ctx context.Context, volume string) error
	// Update asks the primary of a volume to update its copies now, and does not wait for the update.
	Update func(ctx context.Context, volume string) (PrimaryStatus, error)
	Log    logrus.FieldLogger
}

// PrimaryStatus is what the primary of a volume reports about the copy on this node.
type PrimaryStatus struct {
	Busy  bool   // an update is in progress
	Fault string // why the last update has not made the copy current, or its progress; "" if it has
}

// A Scrubber verifies the copies of one node. It is safe for concurrent use.
type Scrubber struct {
	cfg Config

	mu      sync.Mutex
	running map[string]*run // the verifications in progress, by volume
}

// A run is a verification of one copy that is in progress.
type run struct {
	preempt context.CancelFunc // cancels a background run; nil for a run that a user has asked for
	done    chan struct{}
}

// New returns a Scrubber that does nothing by itself until Run is called.
func New(cfg Config) *Scrubber { return &Scrubber{cfg: cfg, running: map[string]*run{}} }

// Verify reads the copy of a volume at full speed, and returns what it has found. With repair, it also has damaged
// blocks fetched again, and waits for that. The error says why the copy could not be verified.
//
// Verify calls onProgress several times a second, and stops if that fails. The reports do not name the node.
func (s *Scrubber) Verify(
	ctx context.Context, volume string, repair bool, onProgress func(api.Verification) error,
) (api.Verification, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	progress := &report{current: api.Verification{Volume: volume, State: api.CopyReading}}
	done := make(chan error, 1)
	go func() {
		done <- s.runRequested(ctx, volume, progress, repair)
	}()

	ticker := time.NewTicker(reportEvery)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			if err != nil {
				progress.fail(api.CopyUnverified, err.Error())
			}
			return progress.get(), err
		case <-ticker.C:
			current := progress.get()
			if current.State.Final() {
				continue // the final state is returned, not reported as progress
			}
			if err := onProgress(current); err != nil {
				cancel()
			}
		}
	}
}

// runRequested runs a verification that a user has asked for. It reads at full speed, and cannot be preempted.
func (s *Scrubber) runRequested(ctx context.Context, volume string, progress *report, repair bool) error {
	end, err := s.begin(ctx, volume, nil)
	if err != nil {
		return err
	}
	defer end()
	return s.verify(ctx, progress, verifyOptions{repair: repair, newPace: atFullSpeed})
}

// begin waits until no other verification of the volume's copy is running, and registers a new one. A background run
// passes its cancel function as preempt, and other runs pass nil. The caller must call end.
func (s *Scrubber) begin(ctx context.Context, volume string, preempt context.CancelFunc) (end func(), err error) {
	own := &run{preempt: preempt, done: make(chan struct{})}
	for {
		other := s.tryRegister(volume, own)
		if other == nil {
			return func() { s.unregister(volume, own) }, nil
		}

		// Cancel a background run instead of waiting for it to complete.
		if other.preempt != nil {
			other.preempt()
		}
		select {
		case <-other.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// tryRegister registers own as the run for a volume and returns nil. If there already is a run, it returns that instead.
func (s *Scrubber) tryRegister(volume string, own *run) *run {
	s.mu.Lock()
	defer s.mu.Unlock()

	if other := s.running[volume]; other != nil {
		return other
	}
	s.running[volume] = own
	return nil
}

// unregister ends a run, and wakes those that wait for it.
func (s *Scrubber) unregister(volume string, own *run) {
	s.mu.Lock()
	delete(s.running, volume)
	s.mu.Unlock()
	close(own.done)
}

// A report holds the progress of a verification. It is safe for concurrent use.
type report struct {
	mu      sync.Mutex
	current api.Verification
}

func (r *report) change(do func(*api.Verification)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do(&r.current)
}

func (r *report) setState(state api.VerificationState) {
	r.change(func(v *api.Verification) { v.State = state })
}

// fail sets a final state together with the reason for it.
func (r *report) fail(state api.VerificationState, reason string) {
	r.change(func(v *api.Verification) {
		v.State = state
		v.Reason = reason
	})
}

func (r *report) get() api.Verification {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

// A pace limits the rate of a verification. It is called with the bytes read so far and the total, and sleeps as long as necessary. An
// error ends the reading.
type pace func(read, size int64) error

func atFullSpeed(ctx context.Context) pace { return func(int64, int64) error { return ctx.Err() } }

// verifyOptions configures one verification.
type verifyOptions struct {
	repair  bool                       // have damaged blocks fetched again
	newPace func(context.Context) pace // returns the pace of one pass over the copy
}

// verify checks a copy against its checksums, and repairs it if opts.repair is set. progress names the volume, and
// receives the outcome unless verify returns an error.
func (s *Scrubber) verify(ctx context.Context, progress *report, opts verifyOptions) error {
	volume := progress.get().Volume
	damaged, err := s.readCopy(ctx, volume, progress, opts.newPace(ctx))
	if err != nil {
		return err
	}
	progress.change(func(v *api.Verification) {
		v.Damaged = len(damaged)
		v.Files = slices.Clone(damaged[:min(len(damaged), maxFiles)])
	})
	if len(damaged) == 0 {
		progress.setState(api.CopyIntact)
		return nil
	}
	if !opts.repair {
		progress.setState(api.CopyDamaged)
		return nil
	}

	progress.setState(api.CopyRepairing)
	if failure := s.repair(ctx, volume); failure != nil {
		progress.fail(api.CopyDamaged, failure.Error())
		return nil
	}

	stillDamaged, err := s.readCopy(ctx, volume, progress, opts.newPace(ctx))
	if err != nil {
		return err
	}
	if len(stillDamaged) > 0 {
		reason := fmt.Sprintf("%.200q is still damaged after the repair: the node's disk may be failing", stillDamaged[0])
		progress.fail(api.CopyDamaged, reason)
		return nil
	}
	progress.setState(api.CopyRepaired)
	return nil
}

// readCopy makes one pass over the copy of a volume, and returns the paths of its damaged files.
func (s *Scrubber) readCopy(ctx context.Context, volume string, progress *report, throttle pace) ([]string, error) {
	return s.cfg.Verify(ctx, volume, func(read, size int64) error {
		progress.change(func(v *api.Verification) {
			v.State = api.CopyReading
			v.Read = read
			v.Size = size
		})
		return throttle(read, size)
	})
}

// repair asks the volume's primary for updates until the copy has no recorded damage left. That takes more than one update: the first
// only tells the primary of the damage.
func (s *Scrubber) repair(ctx context.Context, volume string) error {
	var lastFault string
	lastProgress := time.Now()
	backoff := timing.Backoff{Min: minRetryDelay, Max: maxRetryDelay}
	for attempt := 0; ; attempt++ {
		primary, err := s.cfg.Update(ctx, volume)
		if err != nil {
			return err
		}
		// A running update and a changed status both count as progress.
		if primary.Busy || primary.Fault != lastFault {
			lastFault = primary.Fault
			lastProgress = time.Now()
		}

		if !timing.Sleep(ctx, backoff.At(attempt)) {
			return ctx.Err()
		}
		checkErr := s.cfg.Check(ctx, volume)
		if checkErr == nil {
			return nil
		}

		if time.Since(lastProgress) >= repairTimeout {
			if lastFault != "" {
				return errors.New(lastFault)
			}
			return checkErr
		}
	}
}
