// Package fake is a driver that runs nothing. It is a container engine in memory that
// behaves as a script says, for tests and simulations.
//
// It does no I/O, and time passes only through package time, so it works in a
// testing/synctest bubble. The same calls at the same times give the same history. A Driver
// stands for the engine and not for the agent, so an agent that restarts in a test gets the
// same Driver, and finds its containers there.
package fake

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// Behaviour is what happens to one container. The zero value starts at once, runs until it
// is stopped, and then ends at once with code 143.
type Behaviour struct {
	PullTakes  time.Duration // how long it takes to pull the image, if it has to be pulled
	PullErr    error         // the error of the pull
	StartTakes time.Duration // how long it takes until it runs
	StartErr   error         // the error of Start, after StartTakes
	Detached   bool          // the container starts even if Start's context has ended by then

	Ends     bool          // the container ends by itself
	RunFor   time.Duration // if Ends is set: how long it runs
	ExitCode int           // if Ends is set: its exit code

	StopTakes time.Duration // how long it takes to end when asked; after the grace it is killed
	HangStop  bool          // it cannot be stopped, and Stop returns only when its context ends

	Memory  api.Bytes // its working set
	CPUs    api.CPUs  // what it keeps busy
	Kept    []string  // the VOLUME directories of its image
	Listens []uint16  // the ports on which it listens
	Output  []string  // the lines that it writes to stdout when it starts
}

// Event names what happened to a container.
type Event string

// The events. A container runs between Ran and Ended.
const (
	Starting Event = "starting" // Start was called
	Ran      Event = "ran"
	Stopping Event = "stopping" // Stop was called
	Ended    Event = "ended"    // for whatever reason
	Gone     Event = "gone"     // removed, vanished, replaced, or failed to start
)

// Entry is one line of a Driver's history. The Labels of Starting are those of the attempt that is to start, also if
// that is in the container of an earlier one.
type Entry struct {
	At     time.Time
	Event  Event
	ID     string
	Labels runtime.Labels
}

// Driver is a container engine in memory. If Script is set, that must be before the first
// Start, and Script must depend on its argument only. Otherwise a run could not be
// repeated.
type Driver struct {
	Script   func(runtime.Spec) Behaviour // nil means the zero Behaviour for all
	Registry *Registry                    // the registry that Digest asks; nil if none answers
	Compose  []api.ComposeContainer       // the containers of docker compose that the engine lists; they never change

	node    api.NodeID
	cluster string

	mu         sync.Mutex // guards the fields up to history, and all containers
	fault      error
	shared     map[string]bool // paths whose data other machines have, too
	mounts     map[string]bool // directories at which disks are mounted, or were
	absent     map[string]bool // images that have to be pulled
	starts     map[string]int  // how many containers an attempt has had
	containers map[string]*container
	volumes    map[string]runtime.Volume // named ones
	history    []Entry

	watchers runtime.Watchers
}

// container is one container; the driver's mutex guards it.
type container struct {
	runtime.Container
	behaviour Behaviour
	before    *container    // the container as it was before it was restarted; nil at its first start
	output    []api.LogLine // the log lines of all its runs
	volumes   []string      // the named volumes that it mounts
	archive   []byte        // the last one that was put into it
	timer     *time.Timer   // ends the container; nil if it does not end by itself
	ended     chan struct{} // closed when it has ended
}

var _ runtime.Driver = (*Driver)(nil)

// New returns an engine without containers that has every image.
func New(node api.NodeID, cluster string) *Driver {
	return &Driver{
		node: node, cluster: cluster,
		shared: map[string]bool{}, absent: map[string]bool{}, starts: map[string]int{},
		containers: map[string]*container{}, volumes: map[string]runtime.Volume{}, mounts: map[string]bool{},
	}
}

// Name returns "fake".
func (d *Driver) Name() string { return "fake" }

// Check returns the error that SetFault has set.
func (d *Driver) Check(context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.fault
}

// SetFault makes Check fail with err from now on. nil ends that.
func (d *Driver) SetFault(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = err
}

// SetImage says whether image is present. A pull makes it present.
func (d *Driver) SetImage(image string, present bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.absent[image] = !present
}

// HasImage returns true unless SetImage has said otherwise.
func (d *Driver) HasImage(image string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.absent[image]
}

// Share marks the data at path as reachable from other machines, so that Local returns false for it.
func (d *Driver) Share(path string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.shared[path] = true
}

// Local returns true unless Share was called.
func (d *Driver) Local(_ context.Context, path string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.shared[path]
}

// SetListens has a container listen on those ports. It reports whether the container exists.
func (d *Driver) SetListens(id string, ports ...uint16) bool {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.containers[id]
	if c != nil {
		c.Listens = ports
	}
	return c != nil
}

// History returns all that has happened since New, oldest first.
func (d *Driver) History() []Entry {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.history)
}

// Kill ends a running container, as an operator or a crash would. It reports whether there
// was one.
func (d *Driver) Kill(id string, exitCode int) bool {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.containers[id]
	return c != nil && d.finish(c, exitCode)
}

// SetHealth sets what the health checks of a running container say. It reports whether there was one.
func (d *Driver) SetHealth(id string, health runtime.Health, report string) bool {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.containers[id]
	if c == nil || c.State != runtime.Running {
		return false
	}
	c.Health, c.HealthReport = health, report
	return true
}

// Reboot ends all running containers with that exit code, as a restart of the engine would.
func (d *Driver) Reboot(exitCode int) {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(d.containers)) {
		if c := d.containers[id]; c.State == runtime.Running && d.finish(c, exitCode) {
			c.Interrupted = true
		}
	}
}

// Vanish removes a container, even if it runs, as when an engine loses its data. It reports
// whether there was one.
func (d *Driver) Vanish(id string) bool {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.containers[id]
	if c == nil {
		return false
	}
	d.finish(c, -1)
	d.forget(c)
	return true
}

// List returns all containers, sorted by ID.
func (d *Driver) List(ctx context.Context) ([]runtime.Container, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := make([]runtime.Container, 0, len(d.containers))
	for _, c := range d.containers {
		list = append(list, c.Container)
	}
	slices.SortFunc(list, func(a, b runtime.Container) int { return cmp.Compare(a.ID, b.ID) })
	return list, ctx.Err()
}

// Watch calls changed once at the beginning, and then after every change of state until ctx
// ends.
func (d *Driver) Watch(ctx context.Context, changed func()) error {
	defer d.watchers.Add(changed)()
	d.watchers.Notify()
	<-ctx.Done()
	return nil
}

// note adds an entry to the history. The caller holds d.mu.
func (d *Driver) note(e Event, c *container) {
	d.history = append(d.history, Entry{At: time.Now(), Event: e, ID: c.ID, Labels: c.Labels})
}

// finish ends c with this code, unless it has ended before. The caller holds d.mu.
func (d *Driver) finish(c *container, code int) bool {
	if c.State == runtime.Exited {
		return false
	}
	if c.timer != nil {
		c.timer.Stop()
	}
	c.State = runtime.Exited
	c.ExitCode = code
	c.Reason = runtime.ExitReason(code)
	c.FinishedAt = time.Now()
	c.Health, c.HealthReport = "", ""
	close(c.ended)
	d.note(Ended, c)
	return true
}

// end ends c with this exit code, unless it has ended before, and notifies the watchers. The caller must not hold d.mu.
func (d *Driver) end(c *container, code int) {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.finish(c, code)
}

// forget removes c from the list. The caller holds d.mu.
func (d *Driver) forget(c *container) {
	delete(d.containers, c.ID)
	d.note(Gone, c)
}

// Remove deletes an exited container.
func (d *Driver) Remove(_ context.Context, id string) error {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.containers[id]
	switch {
	case c == nil:
		return fmt.Errorf("remove %.80q: %w", id, runtime.ErrNotFound)
	case c.State != runtime.Exited:
		return fmt.Errorf("remove %s: it runs; stop it first", id)
	}
	d.forget(c)
	return nil
}

// Stop ends a container after StopTakes, or kills it after grace.
func (d *Driver) Stop(ctx context.Context, id string, grace time.Duration) error {
	d.mu.Lock()
	c := d.containers[id]
	if c == nil {
		d.mu.Unlock()
		return fmt.Errorf("stop %.80q: %w", id, runtime.ErrNotFound)
	}
	over := c.State == runtime.Exited
	if !over {
		d.note(Stopping, c)
	}
	d.mu.Unlock()
	if over {
		return nil
	}
	takes, code := c.behaviour.StopTakes, 128+15
	if takes > grace {
		takes, code = grace, 128+9
	}
	var patience <-chan time.Time // never, if it hangs
	if !c.behaviour.HangStop {
		patience = time.After(takes)
	}
	select {
	case <-c.ended:
	case <-patience:
		d.end(c, code)
	case <-ctx.Done():
		return fmt.Errorf("stop %s: %w", id, ctx.Err())
	}
	return nil
}

// Logs returns the script's output, which counts as written when the container started, for each time that it did.
func (d *Driver) Logs(ctx context.Context, id string, o api.LogOptions, each func(api.LogLine) error) error {
	d.mu.Lock()
	c := d.containers[id]
	if c == nil {
		d.mu.Unlock()
		return fmt.Errorf("logs of %.80q: %w", id, runtime.ErrNotFound)
	}
	lines := slices.DeleteFunc(slices.Clone(c.output), func(l api.LogLine) bool {
		return l.Time.Before(o.Since) || !o.Until.IsZero() && l.Time.After(o.Until) || !runtime.WantsStream(o, l.Stream)
	})
	d.mu.Unlock()
	var found []api.LogLine
	for search := runtime.NewLogSearch(o); len(lines) > 0; lines = lines[1:] {
		_ = search.Pass(lines[0], func(l api.LogLine) error { found = append(found, l); return nil }) // the error is that of the function
	}
	lines = found
	if o.Tail >= 0 {
		lines = lines[max(0, len(lines)-o.Tail):]
	}
	for _, line := range lines {
		if err := each(line); err != nil {
			return err
		}
	}
	if !o.Follow {
		return nil
	}
	select {
	case <-c.ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
