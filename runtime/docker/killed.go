package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"syscall"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

// This file works out why a container got SIGKILL. The engine's OOMKilled flag is not enough:
//
//   - It stays set after the kernel has killed only a child process, however the container exits later.
//   - It is not set if the engine hears of the exit first. With cgroup v1 an oom event still follows. With cgroup v2 the cgroup may be gone
//     by then, and there is no event either.

const (
	exitKilled = 128 + int(syscall.SIGKILL)

	eventTime  = time.Second            // how long the engine may take to send its past events about one container
	startNoted = 500 * time.Millisecond // how much later than the real start of a program an engine may note its start time
	oomToExit  = 5 * time.Second        // an oom event that is longer before the exit was about a child process
)

// killEvidence is what the engine's events say about the last run of a container.
type killEvidence struct {
	complete  bool // the exit is among the events; the engine keeps only the latest 256, and none across a restart
	byDocker  bool // somebody sent SIGKILL through the engine, as with docker kill
	oomAtExit bool // the kernel killed a process for lack of memory at the time of the exit
}

// explainKill sets the OOM and Reason of c, if it got SIGKILL and memory may have been the cause.
func (d *Driver) explainKill(ctx context.Context, in container.InspectResponse, c *runtime.Container) {
	var limit api.Bytes
	if in.HostConfig != nil {
		limit = api.Bytes(in.HostConfig.Memory)
	}
	killed := c.State == runtime.Exited && c.ExitCode == exitKilled
	if !killed || limit == 0 && !in.State.OOMKilled {
		return
	}

	evidence := d.killEvidence(ctx, *c)
	switch {
	case evidence.byDocker:
	case evidence.oomAtExit, in.State.OOMKilled && !evidence.complete:
		c.OOM = true
		c.Reason = "out of memory"
	case evidence.complete && limit > 0:
		c.Reason = fmt.Sprintf("%s, probably for exceeding its memory limit of %s", runtime.ExitReason(exitKilled), limit)
	}
}

// killEvidence reads the engine's past events about the exited container c. If that fails, the evidence is incomplete.
func (d *Driver) killEvidence(ctx context.Context, c runtime.Container) (evidence killEvidence) {
	with := filters.NewArgs(filters.Arg("container", c.ID))
	for _, action := range []events.Action{events.ActionOOM, events.ActionKill, events.ActionDie} {
		with.Add("event", string(action))
	}
	sinceStart := events.ListOptions{
		Since:   c.StartedAt.Add(-startNoted).Format(time.RFC3339Nano),
		Until:   time.Now().Format(time.RFC3339Nano),
		Filters: with,
	}

	// The timeout is needed because an engine whose clock is behind waits until the time of Until.
	_ = d.engine.Do(ctx, eventTime, func(ctx context.Context, conn *engine.Conn) error {
		messages, faults := conn.Events(ctx, sinceStart)
		for {
			select {
			case m := <-messages:
				evidence.add(m, c)
			case err := <-faults:
				if errors.Is(err, io.EOF) {
					return nil
				}
				return err
			}
		}
	})
	return evidence
}

// add takes an event about the exited container c into account.
func (e *killEvidence) add(m events.Message, c runtime.Container) {
	at := time.Unix(0, m.TimeNano)
	switch {
	case m.Action == events.ActionOOM:
		e.oomAtExit = e.oomAtExit || at.After(c.FinishedAt.Add(-oomToExit))
	case at.Before(c.StartedAt): // about the previous run of the same container
	case m.Action == events.ActionKill:
		e.byDocker = e.byDocker || m.Actor.Attributes["signal"] == strconv.Itoa(int(syscall.SIGKILL))
	case m.Action == events.ActionDie:
		e.complete = true
	}
}
