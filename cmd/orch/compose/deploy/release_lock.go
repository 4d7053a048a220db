package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	renewEvery       = api.ProjectLockTime / 5
	lockPollInterval = time.Second      // the polling interval while another deploy holds the lock
	closeTimeout     = 10 * time.Second // the timeout of each cleanup request, which is sent even after Ctrl-C
)

// A projectLock is one command's handle for taking, renewing and releasing a project's lock.
type projectLock struct {
	api.Deployer
	project  string
	deployID string // identifies the command
	by       string // the user and host, as shown to other deploys
}

// request sends one lock request to the cluster and returns the resulting state of the lock.
func (l *projectLock) request(ctx context.Context, action api.LockAction, timeout time.Duration) (api.ProjectLock, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return l.LockProject(ctx, l.project, api.LockRequest{Deploy: l.deployID, Action: action, By: l.by})
}

// keepRenewing renews the lock periodically until the context is canceled. It returns an error as soon as it finds that another deploy has
// taken the lock. Failed requests are ignored, because the deploy itself also waits for an unreachable node.
func (l *projectLock) keepRenewing(ctx context.Context) error {
	for timing.Sleep(ctx, renewEvery) {
		lock, err := l.request(ctx, api.LockRenew, 2*renewEvery)
		if err != nil {
			continue
		}

		hasHolder := !lock.Since.IsZero()
		if hasHolder && !lock.Granted {
			return api.Errorf(api.Stale,
				"a deploy by %s took the lock on project %s while this deploy was disconnected", holderOf(lock), l.project).
				WithHint("deploy again if your version is newer; to compare, run: orch history -p %s", l.project)
		}
	}
	return nil
}

// renewDuring calls fn, and renews the lock in the background until fn returns. If the lock is lost, it cancels fn's
// context and returns an error that says so.
func (l *projectLock) renewDuring(ctx context.Context, fn func(context.Context) error) error {
	lockCtx, cancel := context.WithCancel(ctx)
	var lostErr error
	var renewer sync.WaitGroup
	renewer.Go(func() {
		lostErr = l.keepRenewing(lockCtx)
		cancel()
	})

	err := fn(lockCtx)
	cancel()
	renewer.Wait()
	if lostErr != nil {
		return lostErr
	}
	return err
}

// release gives up the lock, even after Ctrl-C. If that fails, the lock expires.
func (l *projectLock) release(ctx context.Context) {
	_, _ = l.request(context.WithoutCancel(ctx), api.LockGiveUp, closeTimeout)
}

func holderOf(lock api.ProjectLock) string { return cmp.Or(lock.By, "an unknown user") }

// withLock waits for the project's lock, sets rl.lock, and calls fn while holding the lock. The context passed to
// fn is canceled if the lock is lost. A dry run takes no lock.
func (rl *releaseLog) withLock(ctx context.Context, c console.Client, fn func(context.Context) error) error {
	if rl.opts.DryRun {
		return fn(ctx)
	}

	lock := &projectLock{Deployer: c, project: rl.plan.Project, deployID: rand.Text(), by: whoAmI(rl.env)}
	lockErr := rl.awaitLock(ctx, lock)
	if lockErr == nil {
		defer lock.release(ctx)
		rl.lock = lock
		return lock.renewDuring(ctx, fn)
	}

	// A request that was interrupted, or that no disk has stored, may still have been granted.
	if ctx.Err() != nil || api.CodeOf(lockErr) == api.NotStored {
		defer lock.release(ctx)
	}

	// Continue without the lock if the node cannot store one and the operation does not require one.
	if err := rl.tolerateStoreError(lockErr); err != nil {
		return err
	}
	return fn(ctx)
}

// awaitLock polls until it acquires the project's lock, and tells the user who is holding it. It waits indefinitely unless the user set
// --timeout explicitly.
func (rl *releaseLog) awaitLock(ctx context.Context, l *projectLock) error {
	began := rl.env.Now()
	hasTimeout := rl.opts.Timeout.Explicit && rl.opts.Timeout.Limit > 0
	var announcedSince time.Time
	for {
		lock, err := l.request(ctx, api.LockTake, console.RequestTimeout)
		if err != nil {
			return err
		}
		if lock.Granted {
			return nil
		}

		// Announce each holder only once.
		if !lock.Since.Equal(announcedSince) {
			announcedSince = lock.Since
			rl.observer.Observe(LockAwaited{Project: l.project, Holder: holderOf(lock), Since: lock.Since})
		}

		if hasTimeout && rl.env.Now().Sub(began) >= rl.opts.Timeout.Limit {
			rl.observer.Observe(LockTimedOut{Project: l.project, After: rl.opts.Timeout.Limit})
			return exit.Status(exit.Waiting)
		}
		timing.Sleep(ctx, lockPollInterval)
	}
}

// tolerateStoreError decides whether the operation can continue after failing to store a lock or a release. If so, it
// warns and returns nil.
func (rl *releaseLog) tolerateStoreError(err error) error {
	needsReleases := rl.opts.Atomic || rl.plan.purpose == toRollBack

	// A node that is unable to store releases must not block a deploy, which may be the way to fix a full disk.
	if isUnableToStore(err) && !needsReleases {
		rl.report.Warnf("this deploy is not recorded as a release, and may overlap with other deploys: %v", err)
		return nil
	}
	return fmt.Errorf("cannot %s %s (nothing was changed): %w", rl.plan.purpose, rl.plan.Project, err)
}

// isUnableToStore reports whether the node responded that it cannot store a lock or a release.
func isUnableToStore(err error) bool {
	apiErr, ok := errors.AsType[*api.Error](err)
	if !ok {
		return false
	}

	switch apiErr.Code {
	case api.TableFull, api.TooLarge, api.NotStored, api.Internal:
		return true
	default:
		return false
	}
}

// whoAmI returns the user and the machine that run the command, such as "ann@laptop".
func whoAmI(env *console.Env) string {
	host, _ := os.Hostname() // the user alone will do

	// In CI, the account is that of the runner, and a variable names the person who has triggered the job.
	for _, key := range []string{"GITHUB_ACTOR", "GITLAB_USER_LOGIN", "CIRCLE_USERNAME", "BUILDKITE_BUILD_CREATOR", "SUDO_USER", "USER"} {
		if user := env.Getenv(key); user != "" {
			return strings.TrimSuffix(user+"@"+host, "@")
		}
	}
	return host
}
