package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/runtime"
)

// These are the exit codes of containers that a signal has ended.
const (
	exitKilled  = 137 // SIGKILL
	exitStopped = 143 // SIGTERM
)

// driverName is the driver that all jobs use.
const driverName = "docker"

// engine runs the containers of a host. They outlive the agent.
type engine struct {
	host          *host
	containers    []*runtime.Container // oldest first
	made          int
	ending        map[string]bool // containers that were told to stop
	slow          time.Duration   // the most that is added to the time of a start
	failing       bool            // starts fail
	hanging       bool            // starts do not end
	down          bool            // the engine does not answer
	noImages      bool            // no image can be fetched
	unhealthy     bool            // tasks run, but fail their health checks
	sick          map[string]bool // containers that do not work until they are started again
	fetched       map[string]bool // images on the host, by the hash of the template
	deaths        int             // how often the host died
	volumes       map[string]volume
	leases        map[string]time.Duration // until when each container may run, unless its agent extends the lease
	networkOwners map[string]string        // the container ID of the network owner, by that of the sidecar
}

// list returns the containers of the node with that id.
func (e *engine) list(id api.NodeID) (local []action.Container) {
	for _, c := range e.containers {
		if c.Labels.Node == id {
			local = append(local, action.Container{Driver: driverName, Container: *c})
		}
	}
	return local
}

// fetch gets the image for a template, and reports whether the host has it.
func (e *engine) fetch(template string) bool {
	if !e.noImages {
		e.fetched[template] = true
	}
	return e.fetched[template]
}

func (e *engine) find(id string) *runtime.Container {
	for _, c := range e.containers {
		if c.ID == id {
			return c
		}
	}
	return nil
}

// attempt returns the container of an attempt, or nil.
func (e *engine) attempt(l runtime.Labels) *runtime.Container {
	for _, c := range e.containers {
		if c.Labels.Task() == l.Task() && c.Labels.Incarnation == l.Incarnation && c.Labels.Node == l.Node {
			return c
		}
	}
	return nil
}

func (e *engine) remove(id string) {
	e.containers = slices.DeleteFunc(e.containers, func(c *runtime.Container) bool { return c.ID == id })
}

// run starts an exited container again, or makes a new one if c is nil. A batch task exits after a while.
func (e *engine) run(c *runtime.Container, spec runtime.Spec, now time.Time) *runtime.Container {
	if c == nil {
		e.made++
		c = &runtime.Container{ID: fmt.Sprintf("%s-%d", e.host.name, e.made), Labels: spec.Labels}
		e.containers = append(e.containers, c)
	}
	*c = runtime.Container{ID: c.ID, Labels: c.Labels, AnonymousPaths: e.host.sim.anonymousVolumes(spec),
		State: runtime.Running, StartedAt: now}
	c.Network = e.networkOf(c, spec)
	if e.host.sim.plan.keepsReady {
		c.Health = runtime.HealthStarting
	}
	delete(e.ending, c.ID)
	delete(e.sick, c.ID)
	e.host.sim.commands[c.ID], e.host.sim.mounts[c.ID] = spec.Command, volumesOf(spec)
	for _, name := range volumesOf(spec) {
		e.makeVolume(api.Volume{Source: name}, 0) // as Docker does if it is missing
	}
	e.host.sim.checkImage(spec.Labels.Job, spec.Image)
	e.host.sim.started(e.host, c)
	e.host.sim.faultAfterStart(e.host)
	s, run := e.host.sim, *c
	exits := func(least, most time.Duration, code int) {
		s.after(s.between(least, most), func() {
			if now := e.find(run.ID); now != nil && now.StartedAt.Equal(run.StartedAt) {
				e.exit(run.ID, code)
			}
		})
	}
	switch {
	case slices.Equal(spec.Command, crashingCommand), spec.Labels.Job == jobFailing, spec.Labels.Job == jobCorrupting && s.corrupted:
		s.corrupted = s.corrupted || spec.Labels.Job == jobCorrupting
		exits(time.Second, 5*time.Second, 1)
	case spec.Labels.Job == jobFinishing:
		exits(2*time.Second, 10*time.Second, 0)
	case spec.Labels.Job == "batchlong":
		exits(50*time.Second, 60*time.Second, 0)
	case isQueued(spec.Labels.Job):
		exits(2*time.Second, 6*time.Second, 0)
	case spec.Labels.Job == "once":
		exits(2*time.Second, 30*time.Second, 3*s.rng.IntN(2))
	case batch(spec.Labels.Job):
		exits(2*time.Second, 30*time.Second, 0)
	case s.busy() && !s.plan.noCrashes && s.chance(0.05):
		exits(time.Second, 20*time.Second, 1)
	}
	return c
}

// exit ends a container. The agent hears of it soon.
func (e *engine) exit(id string, code int) {
	c := e.find(id)
	if c == nil || c.State != runtime.Running {
		return
	}
	c.State = runtime.Exited
	c.ExitCode = code
	c.FinishedAt = e.host.clock()
	e.host.sim.ended(e.host, c)
	e.host.changed()
}

// unwritten is the age below which a container may vanish when its host dies, since the engine has not written it to disk.
const unwritten = 100 * time.Millisecond

// killAll does to the containers what the death of their host does. A task may exit with 0 then,
// because it was told to end.
func (e *engine) killAll() {
	e.deaths++
	e.containers = slices.DeleteFunc(e.containers, func(c *runtime.Container) bool {
		return e.host.clock().Sub(c.StartedAt) < unwritten && e.host.sim.chance(0.5)
	})
	for _, c := range e.containers {
		if c.State == runtime.Running {
			c.State = runtime.Exited
			c.ExitCode = exitKilled * e.host.sim.rng.IntN(2)
			c.FinishedAt = e.host.clock()
			c.Interrupted = true
			e.host.sim.ended(e.host, c)
		}
	}
}
