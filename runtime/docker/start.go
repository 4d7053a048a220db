package docker

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	cerrdefs "github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/docker/internal/image"
)

// launchTime bounds how long the engine may take to create and start one container. With a
// busy disk that can be minutes.
const launchTime = 10 * time.Minute

// maxImageTries is how often one start may provide an image that the engine has complained about.
const maxImageTries = 3

// noImage is how the engine says that it lacks an image, or has nothing but its name.
var noImage = regexp.MustCompile(`(?i)no such image|image with reference .* was found but`)

// Start creates and starts a container, or restarts an exited one. For a new one it first pulls the image if spec.Pull says so. If ctx
// ends while the engine creates or starts the container, Start returns at once; when the engine has answered, a new container is
// removed, and a restarted one is killed. If the engine cannot be reached any more, the container may appear in List later.
func (d *Driver) Start(ctx context.Context, spec runtime.Spec, progress func(api.TaskState, string)) (runtime.Container, error) {
	c, err := d.start(ctx, spec, progress)
	if mayRefuseOOMScore(runtime.OOMScoreAdj(spec.Priority, d.agentOOM), err) {
		spec.Priority = 0
		c, err = d.start(ctx, spec, progress)
	}
	if err != nil && d.lostNetworkOwner(ctx, spec) {
		err = runtime.ErrNoNetworkOwner
	}
	if err != nil {
		d.inventory.changed.AddAll() // the start may have left a container whose ID is not known
		return runtime.Container{}, fmt.Errorf("cannot start %.80s: %w", spec.Labels.Task(), err)
	}

	d.inventory.changed.Add(c.ID) // the engine's events may arrive after the next listing
	return c, nil
}

// start checks and plans the start, claims the name of the container, and starts the exited one or a new one.
func (d *Driver) start(ctx context.Context, spec runtime.Spec, progress func(api.TaskState, string)) (runtime.Container, error) {
	if err := d.checkStart(ctx, spec); err != nil {
		return runtime.Container{}, err
	}
	p, err := d.planStart(ctx, spec)
	if err != nil {
		return runtime.Container{}, err
	}
	if !d.claim(p.name) {
		return runtime.Container{}, runtime.ErrBusy
	}
	defer d.release(p.name)
	exited, err := d.exited(ctx, p, spec.Again)
	if err != nil {
		return runtime.Container{}, err
	}
	if exited != nil {
		return d.startExited(ctx, p, spec, *exited)
	}
	return d.startNew(ctx, p, spec, progress)
}

// checkStart fails if ctx has ended, if spec is for another node, or if it asks for access that this node refuses.
func (d *Driver) checkStart(ctx context.Context, spec runtime.Spec) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if spec.Labels.Cluster != d.cfg.Cluster || spec.Labels.Node != d.cfg.Node {
		return fmt.Errorf("the task belongs to node %.80s in cluster %.80q, not to this node",
			spec.Labels.Node, spec.Labels.Cluster)
	}
	if err := d.permit(spec.Access); err != nil {
		return err
	}
	return d.checkVolumes(ctx, spec.Access)
}

// planStart returns the plan of spec's container with what this node adds: network, proxies, lease and signature.
func (d *Driver) planStart(ctx context.Context, spec runtime.Spec) (plan, error) {
	p, err := planOf(spec, slices.Contains(d.cfg.Allow, api.AllowNetRaw))
	if err != nil {
		return plan{}, err
	}
	if err := d.attach(ctx, &p, spec.DNS); err != nil {
		return plan{}, err
	}
	d.useProxies(&p, spec)
	p.lease = spec.Lease
	p.host.OomScoreAdj = runtime.OOMScoreAdj(spec.Priority, d.agentOOM)
	if spec.Options.Attended {
		if err := d.attend(ctx, &p); err != nil {
			return plan{}, err
		}
	}
	if err := sign(d.cfg.Key, p.name, p.config.Labels); err != nil {
		return plan{}, err
	}
	return p, nil
}

// startExited restarts the exited container in. The caller has claimed p.name, which may not be the container's name.
func (d *Driver) startExited(
	ctx context.Context, p plan, spec runtime.Spec, in container.InspectResponse,
) (runtime.Container, error) {
	name := strings.TrimPrefix(in.Name, "/")
	if name != p.name {
		if !d.claim(name) {
			return runtime.Container{}, runtime.ErrBusy
		}
		defer d.release(name)
	}
	if err := p.mountCopyViews(ctx, spec); err != nil {
		return runtime.Container{}, err
	}
	begin := func(ctx context.Context) (runtime.Container, error) { return d.startAgain(ctx, p, in, spec.DNS) }
	return d.launch(ctx, name, begin, d.kill)
}

// startNew creates and starts p's container. Unless the image is always pulled, it sees to the image only when the
// engine complains, which saves most starts a call. The caller has claimed p.name.
func (d *Driver) startNew(
	ctx context.Context, p plan, spec runtime.Spec, progress func(api.TaskState, string),
) (runtime.Container, error) {
	if p.pull == "always" {
		if err := d.images.Pull(ctx, p.image, progress); err != nil {
			return runtime.Container{}, err
		}
	}
	if err := p.mountCopyViews(ctx, spec); err != nil {
		return runtime.Container{}, err
	}
	begin := func(ctx context.Context) (runtime.Container, error) { return d.create(ctx, p) }
	for tries := 0; ; tries++ {
		c, err := d.launch(ctx, p.name, begin, d.discard)
		if err == nil || tries == maxImageTries || ctx.Err() != nil {
			return c, err
		}
		if err := d.provideImage(ctx, &p, err, progress); err != nil {
			return runtime.Container{}, err
		}
	}
}

// provideImage gets the image of p if failure, an error of create, says that it is missing or for another platform.
// It returns nil if create is worth another try, and failure itself if that is not about the image.
func (d *Driver) provideImage(ctx context.Context, p *plan, failure error, progress func(api.TaskState, string)) error {
	if other, ok := errors.AsType[*image.PlatformError](failure); ok {
		p.asIs = true
		return d.images.Replace(ctx, p.image, other, progress)
	}
	missing := cerrdefs.IsNotFound(failure) && noImage.MatchString(failure.Error())
	if !missing {
		return failure
	}
	if d.useTransferred(ctx, p) {
		return nil
	}
	if p.pull == "never" {
		return image.PullNeverError(p.image)
	}
	return d.images.Pull(ctx, p.image, progress)
}

// launch calls begin, which starts a container, and returns when begin does or ctx ends. If ctx ends first, it
// calls undo with the container's ID once that runs. The caller has claimed the name.
func (d *Driver) launch(
	ctx context.Context, name string, begin func(context.Context) (runtime.Container, error), undo func(context.Context, string),
) (runtime.Container, error) {
	type result struct {
		c   runtime.Container
		err error
	}
	results := make(chan result)
	d.retain(name)
	go func() {
		alone := context.WithoutCancel(ctx)
		c, err := begin(ctx)
		select {
		case results <- result{c, err}:
		case <-ctx.Done(): // the caller has given up
			defer d.release(name)
			if err == nil {
				undo(alone, c.ID)
			}
		}
	}()
	select {
	case r := <-results:
		d.release(name) // here, so that the caller can start it again as soon as this returns
		return r.c, r.err
	case <-ctx.Done():
		return runtime.Container{}, ctx.Err()
	}
}

// create creates and starts p's container, however long the engine takes. It does not start
// the container if caller has ended by then.
func (d *Driver) create(caller context.Context, p plan) (runtime.Container, error) {
	ctx := context.WithoutCancel(caller)
	var id string
	err := d.engine.Do(ctx, launchTime, func(ctx context.Context, conn *engine.Conn) error {
		p.clampCPUs(conn.System.NCPU)
		if err := d.putWaiter(ctx, conn, &p); err != nil {
			return err
		}
		d.swept.Do(func() { d.sweepHelpers(ctx, conn) })
		if err := d.keepData(ctx, conn, &p); err != nil {
			return err
		}
		mounts, err := d.mountImages(ctx, conn, &p)
		defer d.removeImageMounts(ctx, mounts)
		if err != nil {
			return err
		}
		secrets, err := d.putSecrets(ctx, conn, &p)
		if err != nil {
			return err
		}
		defer d.dropSecrets(ctx, conn, secrets)
		made, err := d.createContainer(ctx, conn, p)
		id = made.ID
		if err != nil {
			return err
		}
		if !p.asIs && len(made.Warnings) > 0 { // the engine warns if the image is for another platform
			if err := image.CheckPlatform(ctx, conn, p.config.Image); errors.As(err, new(*image.PlatformError)) {
				return err
			}
		}
		d.warn(p, made.Warnings)
		if caller.Err() != nil {
			return caller.Err()
		}
		if err := copyMountedFiles(ctx, conn, mounts, id); err != nil {
			return err
		}
		if err := d.giveFirstLease(p, id); err != nil {
			return err
		}
		return conn.ContainerStart(ctx, id, container.StartOptions{})
	})
	switch {
	case err == nil:
	case errors.As(err, new(*image.PlatformError)):
		d.discard(ctx, id)
		return runtime.Container{}, err
	case id != "":
		d.discard(ctx, id)
		return runtime.Container{}, plainError(err)
	case errors.As(err, new(*engine.Error)) && engine.IsAnswer(err):
		return runtime.Container{}, err
	default:
		d.discardUnstarted(ctx, p) // the answer was lost, and the container may exist
		return runtime.Container{}, err
	}
	return d.started(ctx, id, p.labels)
}

// started inspects a container that has just been started, and caches the result. If the inspection fails for another reason than that
// the container is gone, it describes the container as running, by its ID and the labels l alone.
func (d *Driver) started(ctx context.Context, id string, l runtime.Labels) (runtime.Container, error) {
	_, learn := d.beginInspection(id, true)
	in, c, err := d.inspect(ctx, id)
	if errors.Is(err, runtime.ErrNotFound) {
		return runtime.Container{}, errors.New("the container was removed while starting")
	}
	if err == nil && c.State == runtime.Exited {
		c.Interrupted, err = d.interrupted(ctx, c)
	}
	if err == nil {
		learn(c, in.State.Status)
	} else { // it runs, so an incomplete answer is better than an error
		c = runtime.Container{ID: id, Labels: l, State: runtime.Running, StartedAt: time.Now()}
		d.listAgain()
	}
	return c, nil
}

// warn logs the engine's warnings about p's container. It logs each text only once, since most
// are about the machine and come with every container.
func (d *Driver) warn(p plan, warnings []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, text := range warnings {
		if !d.warned[text] {
			d.warned[text] = true
			d.cfg.Log.WithField("task", p.labels.Task().String()).Warn("the docker engine warns: " + text)
		}
	}
}

// plainError returns an error with the text of err that wraps nothing, except that runtime.ErrNoLease stays itself.
// provideImage reads the type of an error to learn why a container could not be created, such as a missing image, and
// must not take an error of another step for that.
func plainError(err error) error {
	if errors.Is(err, runtime.ErrNoLease) {
		return runtime.ErrNoLease
	}
	return errors.New(err.Error())
}

// discard removes a container of this node by force, with its unnamed volumes, and logs a failure. It is for temporary containers, and
// for those whose start has failed or came too late.
func (d *Driver) discard(ctx context.Context, id string) {
	if err := d.remove(ctx, id, true); err != nil {
		d.cfg.Log.WithError(err).WithField("container", id).Error("cannot remove a container that failed to start")
	}
}

// discardUnstarted removes the container of p if it was created and never started.
func (d *Driver) discardUnstarted(ctx context.Context, p plan) {
	in, err := d.inspectRaw(ctx, engine.CallTime, p.name)
	if err != nil {
		return // there is none, or List finds it when the engine is back
	}
	if l, err := readLabels(in.Config.Labels); err == nil && d.owns(l) && containerOf(l, in).State == runtime.Created {
		d.discard(ctx, in.ID)
	}
}

// mayRefuseOOMScore reports whether err, from the start of a container with that oom_score_adj, may mean that the engine cannot lower the
// score, as when it is rootless. Not every version of runc names the cause. The container's program has not run, so another try is safe.
func mayRefuseOOMScore(adj int, err error) bool {
	if adj >= 0 || err == nil {
		return false
	}
	return strings.Contains(err.Error(), "OCI runtime create failed") || strings.Contains(err.Error(), "oom_score_adj")
}
