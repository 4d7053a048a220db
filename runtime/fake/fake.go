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

	HealthyAfter time.Duration // if not 0, it has a health check, which first passes so long after the start

	StopTakes time.Duration // how long it takes to end when asked; after the grace it is killed
	HangStop  bool          // it cannot be stopped, and Stop returns only when its context ends

	Memory         api.Bytes // its working set
	CPUs           api.CPUs  // what it keeps busy
	AnonymousPaths []string  // the VOLUME directories of its image
	Listens        []uint16  // the ports on which it listens
	Output         []string  // the lines that it writes to stdout when it starts

	// CPUTime replaces CPUs for a use that varies. It returns the container's total, or false if the
	// container cannot be measured. It must not call the driver.
	CPUTime func(runtime.Container) (time.Duration, bool)

	Network string // see [runtime.Container.Network]; a sidecar has that of its owner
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
	shared     map[string]bool             // paths whose data other machines have, too
	mounts     map[string]bool             // directories at which disks are mounted, or were
	dirs       map[string]runtime.DirState // see SetDir
	absent     map[string]bool             // images that have to be pulled
	starts     map[string]int              // how many containers an attempt has had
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
		dirs: map[string]runtime.DirState{},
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

// Local returns true unless Share was called.
func (d *Driver) Local(_ context.Context, path string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.shared[path]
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

var _ runtime.ComposeDriver = (*Driver)(nil)

// ComposeContainers returns d.Compose.
func (d *Driver) ComposeContainers(ctx context.Context) ([]api.ComposeContainer, error) {
	return d.Compose, ctx.Err()
}

// Stats says that each of the containers that still runs uses the memory of its [Behaviour], and nothing else.
func (d *Driver) Stats(ctx context.Context, running []runtime.Container) (map[string]runtime.Stats, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	out := map[string]runtime.Stats{}
	for _, r := range running {
		if c := d.containers[r.ID]; c != nil && c.State == runtime.Running {
			busy := time.Duration(c.behaviour.CPUs.Cores() * float64(time.Since(c.StartedAt)))
			measured := true
			if c.behaviour.CPUTime != nil {
				busy, measured = c.behaviour.CPUTime(c.Container)
			}
			if measured {
				out[r.ID] = runtime.Stats{At: time.Now(), CPU: busy, Memory: c.behaviour.Memory}
			}
		}
	}
	return out, ctx.Err()
}
