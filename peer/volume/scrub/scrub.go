// Package scrub reads the copies of volumes on a node against their checksums, and has what differs fetched again: when
// somebody asks for it, and slowly in the background once a week.
//
// A node cannot repair a copy by itself. The damage is noted with the copy, and the home of the volume sends what is needed with
// its next updates. This package asks the home for these at once, and reads the copy again afterwards.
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
)

const (
	reportEvery = 250 * time.Millisecond
	maxFiles    = 100 // that a report names

	minRetryDelay = time.Second      // after the home was first asked for an update; it doubles
	maxRetryDelay = 10 * time.Second // each update can make the tasks stand still
	repairTimeout = 2 * time.Minute  // for a home that does not get on
)

// Config configures a Scrubber. All fields are needed.
type Config struct {
	// Volumes lists the volumes of which this node has copies.
	Volumes func() []string
	// Verify reads a copy, notes with it which files differ from their checksums, and returns their paths. It ends with the
	// error of progress, which it tells how many bytes it has read.
	Verify func(ctx context.Context, volume string, progress func(read, size int64) error) (damaged []string, err error)
	// Verified returns when Verify last got to the end of a copy, or zero.
	Verified func(ctx context.Context, volume string) (time.Time, error)
	// Check returns an error as long as damage is noted with a copy. It is quick.
	Check func(ctx context.Context, volume string) error
	// Update asks the home of a volume to bring its copies up to date now, and does not wait for that.
	Update func(ctx context.Context, volume string) (Home, error)
	Log    logrus.FieldLogger
}

// Home is what the home of a volume says about the copy on this node.
type Home struct {
	Busy  bool   // an update is under way
	Fault string // why the last one has not brought the copy up to date, or how far it is; "" if it has
}

// A Scrubber verifies the copies of one node. It is safe for concurrent use.
type Scrubber struct {
	cfg Config

	mu      sync.Mutex
	running map[string]*run // by volume
}

// A run is the verification of one copy.
type run struct {
	preempt context.CancelFunc // ends a run in the background; nil for others
	done    chan struct{}
}

// New returns a Scrubber that does nothing by itself until Run is called.
func New(cfg Config) *Scrubber { return &Scrubber{cfg: cfg, running: map[string]*run{}} }

// Verify reads the copy of a volume at full speed, and returns what it has found. With repair, it has what differs fetched
// again, and waits for that. Until it returns, it calls each several times a second, also while nothing changes. It stops if each
// fails. The reports do not name the node. The error is why the copy is unverified.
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

// begin waits until nobody else verifies the copy of a volume. A run in the background, which has yield, is ended instead of being
// waited for. The caller must call end.
func (s *Scrubber) begin(ctx context.Context, volume string, yield context.CancelFunc) (end func(), err error) {
	own := &run{yield, make(chan struct{})}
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

// A report is how far a run is.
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

// A pace is told how many bytes of a copy were read, and waits for as long as these should take. Its error ends the reading.
type pace func(read, size int64) error

func atFullSpeed(ctx context.Context) pace { return func(int64, int64) error { return ctx.Err() } }

// verify reads the copy that r is about, and gives r a final state unless it fails. Speed makes the pace of each reading.
func (s *Scrubber) verify(ctx context.Context, r *report, repair bool, speed func(context.Context) pace) error {
	volume := r.get().Volume
	read := func() ([]string, error) {
		wait := speed(ctx)
		return s.cfg.Verify(ctx, volume, func(read, size int64) error {
			r.change(func(v *api.Verification) { v.State, v.Read, v.Size = api.CopyReading, read, size })
			return wait(read, size)
		})
	}
	damaged, err := read()
	if err != nil {
		return err
	}
	r.change(func(v *api.Verification) {
		v.Damaged, v.Files = len(damaged), slices.Clone(damaged[:min(len(damaged), maxFiles)])
	})
	state, why := api.CopyIntact, ""
	if len(damaged) > 0 {
		state = api.CopyDamaged
	}
	if len(damaged) > 0 && repair {
		r.change(func(v *api.Verification) { v.State = api.CopyRepairing })
		if err := s.repair(ctx, volume); err != nil {
			why = err.Error()
		} else if damaged, err = read(); err != nil {
			return err
		} else if len(damaged) > 0 {
			why = fmt.Sprintf("%.200q differs after the repair, too: the disk of the node may be failing", damaged[0])
		} else {
			state = api.CopyRepaired
		}
	}
	r.change(func(v *api.Verification) { v.State, v.Reason = state, why })
	return nil
}

// repair asks the home of a volume for updates until no damage is noted with the copy. That takes more than one: the first tells
// the home of the damage.
func (s *Scrubber) repair(ctx context.Context, volume string) error {
	fault, since := "", time.Now()
	for pause := minRetryDelay; ; pause = min(2*pause, maxRetryDelay) {
		home, err := s.cfg.Update(ctx, volume)
		if err != nil {
			return err
		}
		if home.Busy || home.Fault != fault {
			fault, since = home.Fault, time.Now()
		}
		if err := sleep(ctx, pause); err != nil {
			return err
		}
		switch err := s.cfg.Check(ctx, volume); {
		case err == nil:
			return nil
		case time.Since(since) < repairTimeout:
		case fault != "":
			return errors.New(fault)
		default:
			return err
		}
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	return ctx.Err()
}
