package process

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Tasks of other nodes have their directories elsewhere, so they are recognised by the
// environment of their processes. But any user can start a process with any environment. So
// a task counts only if a process of the agent's own user has all identity variables, and
// Reap ends only processes whose variables are the same.

// Siblings lists the running tasks of other nodes of this cluster on this machine, sorted by ID. It finds only those of agents that run
// as the same user.
func (d *Driver) Siblings(ctx context.Context) ([]runtime.Container, error) {
	all, err := d.table.read(ctx)
	if err != nil {
		return nil, err
	}
	found := map[string]runtime.Container{}
	for _, p := range all {
		env := variables(p.identity)
		if env["ORCH_CLUSTER"] != d.cfg.Cluster || env["ORCH_NODE"] == string(d.cfg.Node) || !sameUser(p.pid) {
			continue
		}
		c, err := siblingOf(env)
		if err != nil {
			d.cfg.Log.WithField("pid", p.pid).WithError(err).Debug("a process has ORCH_ variables that match no task")
			continue
		}
		c.PID = p.pid
		if p.session == p.pid || found[c.ID].ID == "" {
			found[c.ID] = c
		}
	}
	out := make([]runtime.Container, 0, len(found))
	for _, c := range found {
		out = append(out, c)
	}
	slices.SortFunc(out, func(a, b runtime.Container) int { return strings.Compare(a.ID, b.ID) })
	return out, nil
}

// siblingOf reads a task from the environment of one of its processes. It fails unless all
// identity variables are there and agree with each other.
func siblingOf(env map[string]string) (runtime.Container, error) {
	incarnation, err1 := strconv.ParseInt(env["ORCH_LIFE"], 10, 64)
	slot, err2 := strconv.Atoi(env["ORCH_INDEX"])
	epoch, err3 := strconv.ParseUint(env["ORCH_EPOCH"], 10, 64)
	if err := errors.Join(err1, err2, err3); err != nil {
		return runtime.Container{}, err
	}
	l := runtime.Labels{
		Cluster: env["ORCH_CLUSTER"], Node: api.NodeID(env["ORCH_NODE"]), Boot: env["ORCH_BOOT"], Job: env["ORCH_JOB"],
		Incarnation: incarnation, Slot: slot, Epoch: epoch, TemplateHash: env["ORCH_TEMPLATE_HASH"], LockFile: env["ORCH_LOCK"],
	}
	id, err := attemptID(l)
	if err != nil {
		return runtime.Container{}, err
	}
	dir := env[dirVariable]
	if !filepath.IsAbs(dir) || filepath.Base(dir) != id || !hasIdentity(env, l, dir) {
		return runtime.Container{}, fmt.Errorf("the process's ORCH_ variables do not match %s", id)
	}
	return runtime.Container{ID: dir, State: runtime.Running, Labels: l}, nil
}

// hasIdentity reports whether env has all identity variables of that attempt.
func hasIdentity(env map[string]string, l runtime.Labels, dir string) bool {
	for name, want := range identity(l, dir) {
		if got, ok := env[name]; !ok || got != want {
			return false
		}
	}
	return true
}

// Reap kills a task of another node: all processes with its identity variables, until none is left, also those that run as another user
// by now.
func (d *Driver) Reap(ctx context.Context, c runtime.Container) error {
	if c.Labels.Cluster != d.cfg.Cluster || c.Labels.Node == d.cfg.Node || c.ID == "" {
		return fmt.Errorf("cannot remove task %s as an orphan: it does not belong to another node in this cluster", c.Labels.Task())
	}
	for {
		all, err := d.table.read(ctx)
		if err != nil {
			return fmt.Errorf("cannot remove orphaned task %s: %w", c.Labels.Task(), err)
		}
		left := 0
		for _, p := range all {
			if !hasIdentity(variables(p.identity), c.Labels, c.ID) {
				continue
			}
			left++
			target := p.pid
			if p.group == p.pid && p.session == p.pid {
				target = -p.pid // the whole group, since some of it may have another environment
			}
			if stamp, alive := startStamp(p.pid); alive && stamp == p.stamp {
				_ = unix.Kill(target, unix.SIGKILL) // the next reading shows whether it is gone
			}
		}
		if left == 0 {
			return nil
		}
		if !timing.Sleep(ctx, 20*time.Millisecond) {
			return fmt.Errorf("cannot remove orphaned task %s: %w", c.Labels.Task(), ctx.Err())
		}
	}
}

// variables returns words of the form NAME=value by name.
func variables(words []string) map[string]string {
	out := map[string]string{}
	for _, w := range words {
		name, value, _ := strings.Cut(w, "=")
		out[name] = value
	}
	return out
}
