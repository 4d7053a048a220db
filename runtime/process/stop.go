package process

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// noLimit is the patience of a call of finish that waits as long as it takes.
const noLimit time.Duration = math.MaxInt64

// Stop sends SIGTERM to the process group of the attempt, and after grace SIGKILL to all
// that is left of it.
func (d *Driver) Stop(ctx context.Context, id string, grace time.Duration) error {
	a, err := d.load(id)
	if err != nil {
		return fmt.Errorf("cannot stop the task: %w", err)
	}
	if d.inspect(ctx, a).State == runtime.Exited {
		return nil
	}
	d.mu.Lock()
	live := d.liveState(id)
	if until := time.Now().Add(grace); live.graceUntil.IsZero() || until.Before(live.graceUntil) {
		live.graceUntil = until // of several calls the shortest grace counts
	}
	left, child := time.Until(live.graceUntil), live.child
	d.mu.Unlock()
	d.checks.Drop(id) // a check counts as a process of the task, and must not hold up its end
	if left > 0 && a.wrapper.alive() {
		_ = unix.Kill(-a.wrapper.PID, unix.SIGTERM) // it fails if the task has just ended, which is seen below
	}
	ctx, cancel := context.WithCancel(ctx)
	fault := make(chan error, 1)
	var waiter sync.WaitGroup
	defer waiter.Wait()
	defer cancel()
	if !child { // no goroutine waits for its end yet
		waiter.Go(func() {
			if _, err := d.awaitEnd(ctx, a); err != nil {
				fault <- err
			}
		})
	}
	patience := time.NewTimer(left)
	defer patience.Stop()
	for {
		select {
		case <-live.ended:
			return nil
		case err = <-fault:
		case <-ctx.Done():
			err = ctx.Err()
		case <-patience.C:
			_, err = d.kill(ctx, a, live)
		}
		if err != nil {
			return fmt.Errorf("cannot stop %s: %w", a.labels.Task(), err)
		}
	}
}

// awaitEnd waits until the wrapper has ended, and finishes the attempt.
func (d *Driver) awaitEnd(ctx context.Context, a attempt) (*ending, error) {
	if err := awaitExit(ctx, a.wrapper); err != nil {
		return nil, err
	}
	return d.finish(ctx, a, nil, noLimit)
}

// finish completes an attempt whose wrapper has ended. It kills the processes that are
// left, though not before the grace that Stop has given, and stores how the attempt ended.
// observed is what this process saw of the wrapper's end, or nil. Several goroutines may
// call finish at once; all get the same answer. An error means that processes may be left,
// as when they do not die within patience.
func (d *Driver) finish(ctx context.Context, a attempt, observed *ending, patience time.Duration) (*ending, error) {
	// it does not bound the reading of the process table, which is slow on a busy machine
	dying, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	d.mu.Lock()
	live := d.liveState(a.id)
	d.mu.Unlock()
	select {
	case live.finishing <- struct{}{}:
		defer func() { <-live.finishing }()
	case <-dying.Done():
		return nil, dying.Err()
	}
	now, err := d.load(a.id)
	if err != nil {
		return nil, err
	}
	if !now.wrapper.same(a.wrapper) {
		return nil, errors.New("the task was restarted in the meantime")
	}
	if now.end != nil { // another goroutine was faster
		d.reportEnded(a, live)
		return now.end, nil
	}
	backoff := timing.Backoff{Min: 5 * time.Millisecond, Max: 200 * time.Millisecond}
	for try := 0; ; try++ {
		left, err := d.killUnlessInGrace(ctx, a, live)
		if err != nil {
			return nil, err
		}
		if left == 0 {
			break
		}
		if !timing.Sleep(dying, backoff.At(try)) {
			return nil, dying.Err()
		}
	}
	end := d.storeEnding(a, live, observed)
	d.reportEnded(a, live)
	return &end, nil
}

// storeEnding writes how an attempt ended to its directory, once none of its processes is left, or keeps that in memory if the write
// fails. In the result, Interrupted is false if this agent has seen the task run.
func (d *Driver) storeEnding(a attempt, live *liveAttempt, observed *ending) ending {
	d.mu.Lock()
	if live.killed && observed == nil {
		end := endingOf(128 + int(unix.SIGKILL))
		observed = &end
	}
	watched := live.wrapperSeen
	stopped := !live.graceUntil.IsZero()
	if watched {
		d.sawRunning[a.id] = true
	}
	d.mu.Unlock()
	end := a.readEnding(observed)
	end.Interrupted = !stopped && a.interrupted(watched)
	if err := writeJSON(filepath.Join(a.dir, endFile), end); err != nil {
		d.cfg.Log.WithError(err).WithField("task", a.labels.Task().String()).
			Warn("failed to save a task's exit code; it may be lost when the agent restarts")
		d.mu.Lock()
		d.unstored[a.id] = end
		d.mu.Unlock()
	}
	end.Interrupted = end.Interrupted && !watched // what was stored is for later agents
	return end
}

// reportEnded tells all who wait for the end of an attempt that it has ended.
func (d *Driver) reportEnded(a attempt, live *liveAttempt) {
	d.mu.Lock()
	d.forget(a.id, live)
	d.mu.Unlock()
	d.watchers.Notify()
}

// killUnlessInGrace kills the processes of a, unless Stop still gives them time. It returns
// how many there were.
func (d *Driver) killUnlessInGrace(ctx context.Context, a attempt, live *liveAttempt) (int, error) {
	d.mu.Lock()
	wait := time.Now().Before(live.graceUntil)
	seen := live.wrapperSeen
	d.mu.Unlock()
	if wait {
		left, err := d.processesOf(ctx, a, seen)
		return len(left), err
	}
	return d.kill(ctx, a, live)
}

// kill sends SIGKILL to all processes of a, and returns how many there were.
func (d *Driver) kill(ctx context.Context, a attempt, live *liveAttempt) (int, error) {
	d.mu.Lock()
	seen := live.wrapperSeen
	d.mu.Unlock()
	left, err := d.processesOf(ctx, a, seen)
	if err != nil {
		return 0, err
	}
	var faults []error
	for _, p := range left {
		if stamp, alive := startStamp(p.pid); !alive || stamp != p.stamp {
			continue // it has ended since, and its number may belong to another process
		}
		if p.pid == a.wrapper.PID {
			d.mu.Lock()
			live.killed = true
			d.mu.Unlock()
		}
		if p.group == a.wrapper.PID && p.session == a.wrapper.PID {
			_ = unix.Kill(-p.group, unix.SIGKILL) // the whole group at once, so that none can escape by a fork
		}
		if err := unix.Kill(p.pid, unix.SIGKILL); err != nil && !errors.Is(err, unix.ESRCH) {
			faults = append(faults, fmt.Errorf("cannot kill process %d: %w", p.pid, err))
		}
	}
	return len(left), errors.Join(faults...)
}

// processesOf returns the live processes of a: those in its session, and those with its
// directory in their environment.
//
// The kernel does not reuse the ID of a session while a process is in it. So if the wrapper is alive, the session is a's. If the wrapper
// is dead, another process may have had its ID in between, and have left a session behind as well. Then the session counts as a's only
// if this agent has seen the wrapper alive, which is what seen says.
func (d *Driver) processesOf(ctx context.Context, a attempt, seen bool) ([]process, error) {
	all, err := d.table.read(ctx)
	if err != nil {
		return nil, err
	}
	seen = seen && a.wrapper.PID > 0
	for _, p := range all {
		if p.pid == a.wrapper.PID {
			seen = p.stamp == a.wrapper.Stamp
		}
	}
	mark := dirVariable + "=" + a.dir
	var ours []process
	for _, p := range all {
		if !p.zombie && (p.session == a.wrapper.PID && seen || slices.Contains(p.identity, mark)) {
			ours = append(ours, p)
		}
	}
	return ours, nil
}
