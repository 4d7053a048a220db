package docker

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
)

const (
	// inspectTime is how long List waits for one inspection. An engine that is busy with a container does not answer for it.
	inspectTime    = 2 * time.Second
	maxInspections = 8 // how many containers to inspect at the same time
)

var fullID = regexp.MustCompile(`^[0-9a-f]{64}$`)

// cachedContainer is what the last inspection of a container said. status is the engine's
// word for its state at that time. It is "" if an inspection is under way or has failed.
type cachedContainer struct {
	runtime.Container
	status string
}

// List returns the containers with the labels of this cluster and node.
func (d *Driver) List(ctx context.Context) ([]runtime.Container, error) {
	list, err := d.list(ctx, d.cfg.Node)
	if err != nil {
		return nil, fmt.Errorf("cannot list containers: %w", err)
	}
	return list, nil
}

// list returns the containers of this node, or of all nodes if node is "". They are sorted by ID.
func (d *Driver) list(ctx context.Context, node api.NodeID) ([]runtime.Container, error) {
	var all []container.Summary
	var err error
	if node == "" {
		all, err = d.summaries(ctx)
	} else {
		all, err = d.ownSummaries(ctx)
	}
	if err != nil {
		return nil, err
	}
	d.forgetEnds(all)
	found := make([]*runtime.Container, len(all))
	var group errgroup.Group
	group.SetLimit(maxInspections)
	for i := range all {
		found[i] = d.cached(all[i].ID, all[i].State)
		if found[i] != nil {
			continue
		}

		s := all[i]
		labels, err := readLabels(s.Labels)
		if err != nil || labels.Cluster != d.cfg.Cluster || node != "" && labels.Node != node {
			d.cfg.Log.WithError(err).WithField("container", s.ID).Warn("ignoring a container with invalid orch labels")
			continue
		}
		group.Go(func() (err error) {
			found[i], err = d.describe(ctx, s, labels)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	for i, c := range found {
		if c != nil && c.State == runtime.Exited && d.isClaimed(strings.TrimPrefix(ownName(all[i].Names), "/")) { // it is starting again
			found[i] = &runtime.Container{ID: c.ID, Labels: c.Labels, Proof: c.Proof, State: runtime.Created, AnonymousPaths: c.AnonymousPaths}
		}
	}
	if node != "" {
		d.addHealth(all, found)
		d.listens.Fill(found)
	}
	list := make([]runtime.Container, 0, len(found))
	for _, c := range found {
		if c != nil {
			list = append(list, *c)
		}
	}
	return list, nil
}

// describe returns a container as it is now, or nil if it is gone. The listed state may be out of date (see [isRunning]), so describe
// inspects the container.
func (d *Driver) describe(ctx context.Context, s container.Summary, labels runtime.Labels) (*runtime.Container, error) {
	mayBeStarting := !d.owns(labels) || d.isClaimed(strings.TrimPrefix(ownName(s.Names), "/"))
	if s.State == container.StateCreated && mayBeStarting { // an inspection would wait until it has started
		if d.owns(labels) {
			d.inventory.changed.Add(s.ID)
		}
		return &runtime.Container{ID: s.ID, Labels: labels, Proof: proofOf(ownName(s.Names), s.Labels, labels), State: runtime.Created}, nil
	}
	k, learn := d.beginInspection(s.ID, d.owns(labels))
	slow, cancel := context.WithTimeoutCause(ctx, inspectTime, engine.ErrNoAnswer)
	defer cancel()
	in, err := d.inspectRaw(slow, 0, s.ID)
	switch {
	case cerrdefs.IsNotFound(err):
		d.forget(s.ID)
		return nil, nil
	case err != nil && ctx.Err() == nil && errors.Is(context.Cause(slow), engine.ErrNoAnswer):
		d.listAgain()
		return fromSummary(s, labels, k), nil
	case cerrdefs.IsInternal(err): // as when its files are lost; List must still return the others
		d.cfg.Log.WithError(err).WithField("container", s.ID).Warn("failed to inspect a container; using the data from the container list")
		c := fromSummary(s, labels, k)
		learn(*c, s.State)
		return c, nil
	case err != nil:
		return nil, err
	}
	c := containerOf(labels, in)
	d.explainKill(ctx, in, &c)
	c.Network = d.netns(c)
	c.Proof = proofOf(ownName(s.Names), s.Labels, labels)
	if c.State == runtime.Exited && d.owns(labels) {
		c.Interrupted, err = d.interrupted(ctx, c)
		if err != nil {
			return nil, err
		}
	}
	learn(c, in.State.Status)
	return &c, nil
}

// cached returns the last inspection of a container that the engine lists with this status, or nil
// if the container has to be inspected. The caller must not change the result.
func (d *Driver) cached(id, status string) *runtime.Container {
	d.mu.Lock()
	defer d.mu.Unlock()

	if k := d.cache[id]; k != nil && k.status == status && status != "" {
		return &k.Container
	}
	return nil
}

// beginInspection returns the previous inspection of a container, if any. The caller inspects the
// container and calls learn with the result and its status.
//
// learn caches the result until the engine sends an event about the container. If an event comes before learn is called, the result is
// dropped. Results about other nodes' containers (own is false) are not cached, since the driver reads no events about them.
func (d *Driver) beginInspection(id string, own bool) (before cachedContainer, learn func(runtime.Container, string)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	mine := &cachedContainer{}
	if k := d.cache[id]; k != nil {
		before = *k
		mine.Container = k.Container
	}
	if own && d.eventStreams > 0 {
		d.cache[id] = mine
		d.inventory.changed.Add(id) // its entry in the list is read again until the two agree
	}
	return before, func(c runtime.Container, status string) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.cache[id] == mine {
			mine.Container, mine.status = c, status
		}
	}
}

// fromSummary describes a container that cannot be inspected, by its entry in the engine's list. What the list lacks, such as the
// process ID and the health, comes from before, the last inspection, if there was one.
func fromSummary(s container.Summary, labels runtime.Labels, before cachedContainer) *runtime.Container {
	c := runtime.Container{ID: s.ID, Labels: labels, State: stateOf(s.State), ExitCode: -1, StartedAt: time.Unix(s.Created, 0)}
	if before.ID != "" {
		c.PID = before.PID
		c.StartedAt = before.StartedAt
		c.Address = before.Address
		c.OnDefaultBridge = before.OnDefaultBridge
		c.Network = before.Network
		c.Health = before.Health
		c.HealthReport = before.HealthReport
		c.Declared = before.Declared
		c.AnonymousPaths = before.AnonymousPaths
		c.Anonymous = before.Anonymous
	}
	if c.State == runtime.Exited {
		c.PID = 0
		c.FinishedAt = time.Now()
		c.Reason = s.Status
		c.Address = netip.Addr{}
		c.OnDefaultBridge = false
		c.Network = ""
		c.Health = ""
		c.HealthReport = ""
	} else {
		c.ExitCode = 0
	}
	return &c
}

// forget makes the next List inspect the container again.
func (d *Driver) forget(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.cache, id)
	d.inventory.changed.Add(id)
}

// listAgain makes Watch ask for another List soon.
func (d *Driver) listAgain() {
	select {
	case d.relist <- struct{}{}:
	default:
	}
}

// owns reports whether the labels are of this cluster and node.
func (d *Driver) owns(l runtime.Labels) bool {
	return l.Cluster == d.cfg.Cluster && l.Node == d.cfg.Node
}

// inspect inspects a container of this node by its full ID. It fails with runtime.ErrNotFound for any other container.
func (d *Driver) inspect(ctx context.Context, id string) (container.InspectResponse, runtime.Container, error) {
	in, c, err := d.inspectAny(ctx, id)
	if err == nil && !d.owns(c.Labels) {
		err = fmt.Errorf("%.12s: %w (the container belongs to another node or cluster)", id, runtime.ErrNotFound)
	}
	return in, c, err
}

// inspectAny inspects a container with labels of orch by its full ID, whatever its node and cluster. It fails with runtime.ErrNotFound
// for any other container.
func (d *Driver) inspectAny(ctx context.Context, id string) (container.InspectResponse, runtime.Container, error) {
	if !fullID.MatchString(id) {
		return container.InspectResponse{}, runtime.Container{}, fmt.Errorf("%.80q: %w", id, runtime.ErrNotFound)
	}
	in, err := d.inspectRaw(ctx, engine.CallTime, id)
	if cerrdefs.IsNotFound(err) {
		return in, runtime.Container{}, fmt.Errorf("%.12s: %w", id, runtime.ErrNotFound)
	}
	if err != nil {
		return in, runtime.Container{}, err
	}
	labels, err := readLabels(in.Config.Labels)
	if err != nil {
		return in, runtime.Container{}, fmt.Errorf("%.12s: %w (the container is not managed by orch)", id, runtime.ErrNotFound)
	}
	c := containerOf(labels, in)
	d.explainKill(ctx, in, &c)
	c.Network = d.netns(c)
	c.Proof = proofOf(in.Name, in.Config.Labels, labels)
	return in, c, nil
}

// inspectRaw inspects any container by its name or ID, whoever has made it. It gives up after patience, or never if that is 0.
func (d *Driver) inspectRaw(ctx context.Context, patience time.Duration, name string) (in container.InspectResponse, err error) {
	err = d.engine.Do(ctx, patience, func(ctx context.Context, conn *engine.Conn) (err error) {
		in, err = conn.ContainerInspect(ctx, name)
		if err != nil {
			return err
		}
		if in.ContainerJSONBase == nil || in.State == nil || in.Config == nil {
			return errors.New("the docker engine returned incomplete container details")
		}
		return nil
	})
	return in, err
}

// containerOf converts the result of an inspection to a runtime.Container. A paused container is Running, with Paused as its Reason.
func containerOf(labels runtime.Labels, in container.InspectResponse) runtime.Container {
	s := in.State
	c := runtime.Container{ID: in.ID, Labels: labels, State: stateOf(s.Status), StartedAt: timeOf(s.StartedAt)}
	c.Anonymous = anonymousIn(labels.Job, in)
	c.Declared = imageVolumes(in.Config)
	c.AnonymousPaths = declaredPaths(c.Anonymous)

	switch {
	case c.State == runtime.Running:
		c.PID = s.Pid
		if in.NetworkSettings != nil {
			c.Address = addressIn(in.NetworkSettings.Networks, labels)
			c.OnDefaultBridge = in.NetworkSettings.Networks[network.NetworkBridge] != nil
		}
		if s.Paused {
			c.Reason = runtime.Paused
		}
		c.Health, c.HealthReport = healthOf(in)
		if in.Config.Labels[labelHealthcheck] != "" {
			c.Health = runtime.HealthStarting // as far as the engine knows
		}
	case c.State == runtime.Exited:
		c.FinishedAt, c.ExitCode = timeOf(s.FinishedAt), s.ExitCode
		if c.FinishedAt.Before(c.StartedAt) { // the engine may note the start after the end if the program was quick
			c.FinishedAt = c.StartedAt
		}
		c.Reason = reasonOf(s)
	}
	return c
}

// reasonOf says why a container ended badly, or "" if it did not.
func reasonOf(s *container.State) string {
	switch {
	case s.Error != "":
		return s.Error
	case runtime.ExitReason(s.ExitCode) == "" && s.Status == container.StateDead:
		return "the docker engine failed to remove the container"
	}
	return runtime.ExitReason(s.ExitCode)
}

// stateOf translates the engine's word for a state. A container that the engine is
// removing, or cannot remove, does not run any more.
func stateOf(status string) runtime.State {
	switch status {
	case container.StateCreated:
		return runtime.Created
	case container.StateExited, container.StateDead, container.StateRemoving:
		return runtime.Exited
	}
	return runtime.Running
}

// timeOf parses a time from the engine. It returns the zero time for the year 1, by which the engine means never, and for malformed
// text.
func timeOf(s string) time.Time {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil || t.Year() <= 1 {
		return time.Time{}
	}
	return t
}
