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
	renewEvery   = api.ProjectLockTime / 5
	askEvery     = time.Second            // while another deploy has the lock
	spreadTime   = 200 * time.Millisecond // for a lock that another node has granted at the same instant to arrive
	closeTimeout = 10 * time.Second       // for each request with which a deploy ends, also after Ctrl-C
)

// A projectLock is the claim of one command to the lock of a project.
type projectLock struct {
	api.Deployer
	project string
	deploy  string // identifies the command
	by      string
}

func (l *projectLock) ask(ctx context.Context, action api.LockAction, timeout time.Duration) (api.ProjectLock, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return l.LockProject(ctx, l.project, api.LockRequest{Deploy: l.deploy, Action: action, By: l.by})
}

// try takes the lock unless another deploy has it. Two nodes can grant it at once, so it asks again when one of them has won.
func (l *projectLock) try(ctx context.Context) (api.ProjectLock, error) {
	lock, err := l.ask(ctx, api.LockTake, console.RequestTimeout)
	if err != nil || !lock.Granted {
		return lock, err
	}
	timing.Sleep(ctx, spreadTime)
	return l.ask(ctx, api.LockRenew, console.RequestTimeout)
}

// keep renews the lock until ctx ends. It returns an error as soon as another deploy has had the lock. A node that does not answer is
// no reason to give up, since the deploy itself waits for it.
func (l *projectLock) keep(ctx context.Context) error {
	for {
		if !timing.Sleep(ctx, renewEvery) {
			return nil
		}
		if lock, err := l.ask(ctx, api.LockRenew, 2*renewEvery); err == nil && !lock.Granted && !lock.Since.IsZero() {
			return api.Errorf(api.Stale,
				"a deploy by %s took the lock of %s while this deploy was disconnected", holderOf(lock), l.project).
				WithHint("deploy again if your version is newer; to compare, run: orch history -p %s", l.project)
		}
	}
}

func holderOf(lock api.ProjectLock) string { return cmp.Or(lock.By, "an unknown user") }

// withLock calls do once no other deploy of the project runs, and sets rl.lock for it. The context of do ends if the lock is lost. A dry
// run takes no lock, and neither does a deploy through a node that cannot store one.
func (rl *releaseLog) withLock(ctx context.Context, c console.Client, do func(context.Context) error) error {
	deployer, ok := c.(api.Deployer)
	if !ok || rl.opts.DryRun {
		return do(ctx)
	}

	l := &projectLock{Deployer: deployer, project: rl.plan.Project, deploy: rand.Text(), by: whoAmI(rl.env)}
	err := rl.awaitLock(ctx, l)
	if err == nil || ctx.Err() != nil {
		defer func() { _, _ = l.ask(context.WithoutCancel(ctx), api.LockGiveUp, closeTimeout) }() // or else it runs out
	}
	if err != nil {
		if err := rl.doWithoutReleases(c, err); err != nil {
			return err
		}
		return do(ctx)
	}

	rl.lock = l
	held, cancel := context.WithCancel(ctx)
	var lost error
	var keeping sync.WaitGroup
	keeping.Go(func() {
		lost = l.keep(held)
		cancel()
	})

	err = do(held)
	cancel()
	keeping.Wait()
	if lost != nil {
		return lost
	}
	return err
}

// awaitLock waits until it has the lock, and says for whom. Only a --timeout that the user has given limits that.
func (rl *releaseLog) awaitLock(ctx context.Context, l *projectLock) error {
	began := rl.env.Now()
	limited := rl.opts.Timeout.Explicit && rl.opts.Timeout.Limit > 0
	var told time.Time
	for {
		lock, err := l.try(ctx)
		if err != nil || lock.Granted {
			return err
		}

		if !lock.Since.Equal(told) {
			told = lock.Since
			rl.observer.Observe(LockAwaited{Project: l.project, Holder: holderOf(lock), Since: lock.Since})
		}

		if limited && rl.env.Now().Sub(began) >= rl.opts.Timeout.Limit {
			rl.observer.Observe(LockTimedOut{Project: l.project, After: rl.opts.Timeout.Limit})
			return exit.Status(exit.Waiting)
		}
		timing.Sleep(ctx, askEvery)
	}
}

// doWithoutReleases warns and returns nil if err says that the node cannot store locks and releases, and the command needs none: a
// deploy may be what ends a full disk. Otherwise it returns the error with which the command ends.
func (rl *releaseLog) doWithoutReleases(c console.Client, err error) error {
	err = explainOldNode(c, err)
	refusal, answered := errors.AsType[*api.Error](err)
	if answered && !rl.opts.Atomic && rl.plan.purpose != toRollBack {
		switch refusal.Code {
		case api.NotSupported, api.TableFull, api.TooLarge, api.Internal:
			rl.report.Warnf("this deploy is not recorded, and may overlap with another: %v", err)
			return nil
		}
	}
	return fmt.Errorf("cannot %s %s (nothing was changed): %w", rl.plan.purpose, rl.plan.Project, err)
}

// explainOldNode returns err, or a better error if it says that the node has no routes for releases.
func explainOldNode(c console.Client, err error) error {
	if api.CodeOf(err) != api.NotFound {
		return err
	}
	view, _ := c.View()
	return api.Errorf(api.NotSupported, "%s runs an older version of orch that does not record releases", cmp.Or(view.Name, "the node")).
		WithHint("connect to another node with --api, or run: orch upgrade")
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
