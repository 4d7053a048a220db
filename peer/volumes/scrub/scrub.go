// Package scrub verifies the replicas on a node against their checksums, and has damaged blocks fetched again: on request, and slowly in
// the background once a week.
//
// A node cannot repair a replica by itself. It records the damage with the replica, and the volume's primary resends the blocks with its
// next updates. This package asks the primary for those updates at once, and verifies the replica again afterwards.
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
	// Volumes lists the volumes of which this node has replicas.
	Volumes func() []string
	// Verify reads a replica, records which files differ from their checksums, and returns their paths. It calls progress with the bytes
	// read so far and the total, and stops if that returns an error.
	Verify func(ctx context.Context, volume string, progress func(read, size int64) error) (damaged []string, err error)
	// Verified returns when Verify last read a replica to its end, or the zero time.
	Verified func(ctx context.Context, volume string) (time.Time, error)
	// Check returns an error as long as a replica has recorded damage that is not repaired. It must be cheap.
	Check func(ctx context.Context, volume string) error
	// Update asks the primary of a volume to update its replicas now, and does not wait for the update.
	Update func(ctx context.Context, volume string) (PrimaryStatus, error)
	Log    logrus.FieldLogger
}

// PrimaryStatus is what the primary of a volume reports about the replica on this node.
type PrimaryStatus struct {
	Busy  bool   // an update is in progress
	Fault string // why the last update has not made the replica current, or its progress; "" if it has
}

// A Scrubber verifies the replicas of one node. It is safe for concurrent use.
type Scrubber struct {
	cfg Config

	mu      sync.Mutex
	running map[string]*run // the verifications in progress, by volume
}

// A run is a verification of one replica that is in progress.
type run struct {
	preempt context.CancelFunc // cancels a background run; nil for a run that a user has asked for
	done    chan struct{}
}

// New returns a Scrubber that does nothing by itself until Run is called.
func New(cfg Config) *Scrubber { return &Scrubber{cfg: cfg, running: map[string]*run{}} }

// Verify reads the replica of a volume at full speed, and returns what it has found. With repair, it also has damaged blocks fetched
// again, and waits for that. Until it returns, it calls each with the progress several times a second, and stops if each fails. The
// reports do not name the node. The error says why the replica could not be verified.
func (s *Scrubber) Verify(ctx context.Context, volume string, repair bool, each func(api.Verification) error) (api.Verification, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &report{now: api.Verification{Volume: volume, State: api.CopyReading}}
	done := make(chan error, 1)
	go func() {
		end, err := s.begin(ctx, volume, nil)
		if err == nil {
			err = s.verify(ctx, r, repair, atFullSpeed)
			end()
		}
		done <- err
	}()
	ticks := time.NewTicker(reportEvery)
	defer ticks.Stop()
	for {
		select {
		case err := <-done:
			if err != nil {
				r.change(func(v *api.Verification) { v.State, v.Reason = api.CopyUnverified, err.Error() })
			}
			return r.get(), err
		case <-ticks.C:
			if v := r.get(); !v.State.Final() && each(v) != nil {
				cancel()
			}
		}
	}
}

// begin waits until no other verification of the volume's replica is running, and registers a new one. It cancels a background run
// instead of waiting for its end. A background run passes its own cancel function as preempt, others nil. The caller must call end.
func (s *Scrubber) begin(ctx context.Context, volume string, preempt context.CancelFunc) (end func(), err error) {
	own := &run{preempt, make(chan struct{})}
	for {
		s.mu.Lock()
		other := s.running[volume]
		if other == nil {
			s.running[volume] = own
		}
		s.mu.Unlock()
		if other == nil {
			break
		}
		if other.preempt != nil {
			other.preempt()
		}
		select {
		case <-other.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return func() {
		s.mu.Lock()
		delete(s.running, volume)
		s.mu.Unlock()
		close(own.done)
	}, nil
}

// A report holds the progress of a verification. It is safe for concurrent use.
type report struct {
	mu  sync.Mutex
	now api.Verification
}

func (r *report) change(do func(*api.Verification)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do(&r.now)
}

func (r *report) get() api.Verification {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now
}

// A pace limits the rate of a verification. It is called with the bytes read so far and the total, and sleeps as long as necessary. An
// error ends the reading.
type pace func(read, size int64) error

func atFullSpeed(ctx context.Context) pace { return func(int64, int64) error { return ctx.Err() } }

// verify reads the replica that r names, repairs it if asked to, and gives r a final state unless it returns an error. It calls speed for
// the pace of each pass over the replica.
func (s *Scrubber) verify(ctx context.Context, r *report, repair bool, speed func(context.Context) pace) error {
	volume := r.get().Volume
	read := func() ([]string, error) {
		wait := speed(ctx)
		return s.cfg.Verify(ctx, volume, func(read, size int64) error {
			r.change(func(v *api.Verification) {
				v.State = api.CopyReading
				v.Read = read
				v.Size = size
			})
			return wait(read, size)
		})
	}
	damaged, err := read()
	if err != nil {
		return err
	}
	r.change(func(v *api.Verification) {
		v.Damaged = len(damaged)
		v.Files = slices.Clone(damaged[:min(len(damaged), maxFiles)])
	})
	finish := func(state api.VerificationState, why string) {
		r.change(func(v *api.Verification) { v.State, v.Reason = state, why })
	}
	if len(damaged) == 0 {
		finish(api.CopyIntact, "")
		return nil
	}
	if !repair {
		finish(api.CopyDamaged, "")
		return nil
	}
	r.change(func(v *api.Verification) { v.State = api.CopyRepairing })
	if failure := s.repair(ctx, volume); failure != nil {
		finish(api.CopyDamaged, failure.Error())
		return nil
	}
	damaged, err = read()
	if err != nil {
		return err
	}
	if len(damaged) > 0 {
		why := fmt.Sprintf("%.200q is still damaged after the repair: the node's disk may be failing", damaged[0])
		finish(api.CopyDamaged, why)
		return nil
	}
	finish(api.CopyRepaired, "")
	return nil
}

// repair asks the volume's primary for updates until the replica has no recorded damage left. That takes more than one update: the first
// only tells the primary of the damage.
func (s *Scrubber) repair(ctx context.Context, volume string) error {
	failure, since := "", time.Now()
	backoff := timing.Backoff{Min: minRetryDelay, Max: maxRetryDelay}
	for try := 0; ; try++ {
		primary, err := s.cfg.Update(ctx, volume)
		if err != nil {
			return err
		}
		if primary.Busy || primary.Fault != failure {
			failure, since = primary.Fault, time.Now()
		}
		if !timing.Sleep(ctx, backoff.At(try)) {
			return ctx.Err()
		}
		switch err := s.cfg.Check(ctx, volume); {
		case err == nil:
			return nil
		case time.Since(since) < repairTimeout:
		case failure != "":
			return errors.New(failure)
		default:
			return err
		}
	}
}
