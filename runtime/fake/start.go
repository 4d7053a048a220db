package fake

import (
	"context"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

// pullSteps is how often a pull reports its progress.
const pullSteps = 10

// Start starts a container, with the delays and errors that d.Script returns for spec.
func (d *Driver) Start(ctx context.Context, spec runtime.Spec, progress func(api.TaskState, string)) (runtime.Container, error) {
	if err := ctx.Err(); err != nil {
		return runtime.Container{}, fmt.Errorf("start %.80s: %w", spec.Labels.Task(), err)
	}
	c, err := d.create(spec)
	if err == nil {
		d.watchers.Notify()
		if err = d.pull(ctx, c, spec, progress); err != nil {
			err = d.fail(c, err)
		}
	}
	if err == nil {
		err = d.launch(ctx, c)
	}
	if err != nil {
		return runtime.Container{}, fmt.Errorf("start %.80s: %w", spec.Labels.Task(), err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return c.Container, nil
}

// create adds a container in state Created, or puts an exited one of the same attempt into that state.
func (d *Driver) create(spec runtime.Spec) (*container, error) {
	l := spec.Labels
	if err := l.Check(); err != nil {
		return nil, err
	}
	if l.Node != d.node || l.Cluster != d.cluster {
		return nil, fmt.Errorf("its labels are of node %s in cluster %q, not of this node", l.Node, l.Cluster)
	}
	var does Behaviour
	if d.Script != nil {
		does = d.Script(spec)
	}
	name := fmt.Sprintf("%s.%d.%d.%d", l.Job, l.Incarnation, l.Slot, l.Epoch)
	d.mu.Lock()
	defer d.mu.Unlock()
	var volumes []string
	for _, v := range spec.Access.Volumes {
		if _, ok := d.volumes[v.Source]; !ok && v.Named() {
			return nil, fmt.Errorf("there is no volume %s", v.Source)
		} else if ok {
			volumes = append(volumes, v.Source)
		}
	}
	c := &container{behaviour: does, volumes: volumes, ended: make(chan struct{})}
	c.ID = fmt.Sprintf("%s#%d", name, d.starts[name])
	c.Labels = l
	c.Anonymous = d.anonymousOf(spec, does.AnonymousPaths)
	c.State = runtime.Created
	if d.containers[c.ID] == nil && d.containers[spec.Again] != nil {
		c.ID = spec.Again
	}
	old := d.containers[c.ID]
	switch {
	case old != nil && old.State != runtime.Exited:
		return nil, runtime.ErrBusy
	case old != nil:
		c.before = old
		c.Labels = old.Labels
		c.Anonymous = old.Anonymous
		c.output = old.output
	default:
		d.starts[name]++
		c.ID = fmt.Sprintf("%s#%d", name, d.starts[name])
	}

	c.Network = does.Network
	if owner := d.containers[spec.Network]; owner != nil {
		c.Network = owner.Network
	}

	c.Declared = does.AnonymousPaths
	c.AnonymousPaths = declaredPaths(c.Anonymous)
	d.containers[c.ID] = c
	d.history = append(d.history, Entry{At: time.Now(), Event: Starting, ID: c.ID, Labels: l})
	return c, nil
}

// Prepare fetches the image as Start would, and fails as the script says.
func (d *Driver) Prepare(ctx context.Context, spec runtime.Spec, progress func(api.TaskState, string)) error {
	c := &container{ended: make(chan struct{})}
	if d.Script != nil {
		c.behaviour = d.Script(spec)
	}
	return d.pull(ctx, c, spec, progress)
}

// pull fetches the image for c if it must be fetched. It returns early if c is stopped.
func (d *Driver) pull(ctx context.Context, c *container, spec runtime.Spec, progress func(api.TaskState, string)) error {
	absent := !d.HasImage(spec.Image)
	if spec.Image == "" || !absent && spec.Pull != "always" {
		return nil
	}
	if absent && spec.Pull == "never" {
		return fmt.Errorf(`image %s is not here, and pull is "never"`, spec.Image)
	}
	for i := range pullSteps {
		if progress != nil {
			progress(api.Pulling, fmt.Sprintf("%s %d%%", spec.Image, 100*i/pullSteps))
		}
		if ended, err := c.wait(ctx, c.behaviour.PullTakes/pullSteps); err != nil || ended {
			return err
		}
	}
	if c.behaviour.PullErr != nil {
		return fmt.Errorf("image %s: %w", spec.Image, c.behaviour.PullErr)
	}
	d.SetImage(spec.Image, true)
	return nil
}

// launch starts c after StartTakes.
func (d *Driver) launch(ctx context.Context, c *container) error {
	begun := time.Now()
	ended, err := c.wait(ctx, c.behaviour.StartTakes)
	switch {
	case ended:
		return nil
	case err != nil && c.behaviour.Detached:
		time.AfterFunc(c.behaviour.StartTakes-time.Since(begun), func() { d.run(c) })
		return err
	case err != nil:
		return d.fail(c, err)
	case c.behaviour.StartErr != nil:
		return d.fail(c, c.behaviour.StartErr)
	}
	d.run(c)
	return nil
}

// wait waits for t. ended reports whether c was stopped before that.
func (c *container) wait(ctx context.Context, t time.Duration) (ended bool, err error) {
	select {
	case <-time.After(t):
		return false, nil
	case <-c.ended:
		return true, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

// run makes c Running, unless it was stopped before.
func (d *Driver) run(c *container) {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	if c.State != runtime.Created {
		return
	}
	c.State, c.StartedAt = runtime.Running, time.Now()
	if c.behaviour.Listens != nil {
		c.Listens = c.behaviour.Listens
	}
	for _, line := range c.behaviour.Output {
		c.output = append(c.output, api.LogLine{Time: c.StartedAt, Stream: "stdout", Line: line})
	}
	if c.behaviour.HealthyAfter > 0 {
		c.Health = runtime.HealthStarting
		time.AfterFunc(c.behaviour.HealthyAfter, func() { d.SetHealth(c.ID, runtime.Healthy, "") })
	}
	d.note(Ran, c)
	if !c.behaviour.Ends {
		return
	}
	if c.behaviour.RunFor <= 0 { // without a timer, so that Start returns it exited
		d.finish(c, c.behaviour.ExitCode)
		return
	}
	c.timer = time.AfterFunc(c.behaviour.RunFor, func() { d.end(c, c.behaviour.ExitCode) })
}

// fail undoes a failed start of c, and returns err. A new container is removed, and a restarted one is again as it was before.
func (d *Driver) fail(c *container, err error) error {
	defer d.watchers.Notify()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.containers[c.ID] == c { // Vanish may have removed it
		if c.State == runtime.Created {
			c.State = runtime.Exited
			close(c.ended)
		}
		d.forget(c)
		if c.before != nil {
			d.containers[c.ID] = c.before
		}
	}
	return err
}
