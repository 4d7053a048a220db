package fake

import (
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/runtime"
)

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

// ShutDown is like [Driver.Reboot], but also marks the containers that have exited earlier as interrupted, as the Docker driver does.
func (d *Driver) ShutDown(exitCode int) {
	d.Reboot(exitCode)

	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.containers {
		c.Interrupted = c.State == runtime.Exited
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

// CutLogs drops the last line of each container's log, as a power cut may.
func (d *Driver) CutLogs() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.containers {
		c.output = c.output[:max(0, len(c.output)-1)]
	}
}
