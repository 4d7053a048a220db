package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// platformTimeout is how long a separate build waits for a node to say which processor it has.
const platformTimeout = 5 * time.Second

// Build builds the images of a project on this machine, and changes no job. The next deploy from here runs these very images, as long as
// their files stay the same. With push, each image that the files name is also sent to its registry.
func (d Deployer) Build(ctx context.Context, source compose.Source, options Options, push bool) error {
	args := options.Build.Args
	options.Build.Args = nil // the next deploy looks for the hash that the files have without them
	op := d.newOperation(toDeploy, source, options)
	if err := op.files.readFor(ctx, "build", "build"); err != nil {
		return err
	}

	builds := op.plan.Builds()
	if len(builds) == 0 {
		op.report.Notef("nothing to build: no service has a build section")
		return nil
	}

	// If no node answers, the images are built for the processor of this machine.
	_ = d.Session.Connect(ctx, func(ctx context.Context, c console.Client) error {
		ctx, cancel := context.WithTimeout(ctx, platformTimeout)
		defer cancel()
		return op.plan.site.findSelf(ctx, c)
	})

	ofFiles := output.Texts(builds, hashOf)
	op.plan.SetBuildArgs(args, op.files.project.Environment)
	for i, s := range builds {
		note, err := op.preparer.builder.buildAhead(ctx, s, ofFiles[i], push)
		if err != nil {
			return fmt.Errorf("cannot build the image of %s: %w", s.Name, err)
		}
		if note.Hash == "" && len(args) > 0 {
			op.report.Warnf("every deploy without --no-build rebuilds %s, so pass it the same build arguments", s.Name)
		}
		op.report.Notef("Built %s as %s", s.Name, s.Job.Image)
	}
	return nil
}

// Pull has the nodes fetch the images of a project from their registries, and replaces no task. The next deploy from this machine gives
// the services these images. With ignoreFailures, an image that cannot be pulled is only a warning.
func (d Deployer) Pull(ctx context.Context, source compose.Source, options Options, ignoreFailures bool) error {
	op := d.newOperation(toPull, source, options)
	if err := op.files.readFor(ctx, "pull", "image", "pull_policy"); err != nil {
		return err
	}

	pu := &puller{plan: op.plan, notes: op.plan.notes, observer: d.Observer, report: op.report, ignoresFailures: ignoreFailures}
	return d.Session.Connect(ctx, func(ctx context.Context, c console.Client) error {
		return inOrder(ctx, c, op.plan.readJobs, pu.pullAll)
	})
}

// A puller pulls each image on the nodes that have tasks of its service or, if there are none, on one that could have.
type puller struct {
	plan     *plan
	notes    noteStore
	observer Observer
	report   output.Reporter

	ignoresFailures bool
}

func (pu *puller) pullAll(ctx context.Context, c console.Client) error {
	var errs console.ErrorList
	for _, s := range pu.plan.Services {
		err := pu.pullImage(ctx, c, s)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
		case pu.ignoresFailures:
			pu.report.Warnf("cannot pull %s for %s: %v", s.Job.Image, s.Name, err)
		default:
			errs = append(errs, fmt.Errorf("cannot pull %s for %s: %w", s.Job.Image, s.Name, err))
		}
	}
	return errs.OrNil()
}

// pullImage has the nodes of s fetch what its registry has under the name of its image, and says whether that is new.
func (pu *puller) pullImage(ctx context.Context, c console.Client, s compose.Service) error {
	if slices.ContainsFunc(pu.plan.Builds(), func(b *compose.Service) bool { return b.Job.Image == s.Job.Image }) {
		pu.report.Notef("Skipped %s: its image is built locally", s.Name)
		return nil
	}

	if s.Job.Pull == "never" {
		pu.report.Notef("Skipped %s: pull_policy is never", s.Name)
		return nil
	}

	idle := idleJob(s.Job)
	idle.Name = pu.plan.temporaryJobName(s.Name, "pull")
	idle.Labels = map[string]string{api.LabelProject: pu.plan.Project}
	idle.Digest, idle.Pull, idle.Resources = "", "always", compose.DefaultReservation
	MarkOneOff(&idle)

	asking, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	planned, err := c.Plan(asking, idle, false, api.WriteOptions{})
	if err != nil {
		return err
	}

	idle.Digest = planned.Digest
	places, err := placesOf(asking, c, s.Job)
	if err != nil {
		return err
	}

	pu.report.Notef("pulling %s for %s", idle.Image, s.Name)
	if err := pu.fetchAt(ctx, c, idle, places); err != nil {
		return err
	}

	if old := pu.plan.stored[s.Job.Name]; old.Image == idle.Image && idle.Digest != "" && idle.Digest != old.Digest {
		pu.notes.write(old.Name, pulledNote{JobID: old.ID, From: old.PinnedImage(), Digest: idle.Digest})
		pu.report.Notef("Pulled a newer image for %s; the next deploy from this host will use it", s.Name)
	}
	return nil
}

// placesOf returns constraints for each node on which a task of job may be running or, if there is none, those of the job.
func placesOf(ctx context.Context, c console.Client, job api.Job) (places [][]string, err error) {
	tasks, err := c.Tasks(ctx, api.TaskFilter{Job: job.Name})
	if err != nil && api.CodeOf(err) != api.JobNotFound {
		return nil, err
	}

	seen := map[api.NodeID]bool{}
	for _, t := range tasks {
		if t.MayRun() && !seen[t.Node] {
			seen[t.Node] = true
			places = append(places, []string{placement.OnNode(t.Node)})
		}
	}

	if len(places) == 0 {
		places = append(places, job.Constraints)
	}
	return places, nil
}

// fetchAt runs the step idle once with each of the constraints in places, and removes it.
func (pu *puller) fetchAt(ctx context.Context, c console.Client, idle api.Job, places [][]string) error {
	runner := newStepRunner(pu.observer, c, 0)
	defer runner.remove(ctx, idle.Name)

	// The advice of a wait would be about a job that is about to be removed.
	waiter := *runner.waiter
	waiter.Stderr = io.Discard
	quiet := stepRunner{waiter: &waiter, observe: func(Event) {}}

	for _, constraints := range places {
		idle.Constraints = constraints
		end, err := quiet.run(ctx, idle)
		switch {
		case end == stepUnplaced:
			return errors.New("no node could run the service")
		case errors.As(err, new(exit.Status)):
			return whyFailed(ctx, c, idle.Name)
		case err != nil:
			return err
		}
	}
	return nil
}

// whyFailed returns as an error why the task of the named job has failed.
func whyFailed(ctx context.Context, c console.Client, job string) error {
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	t, err := c.Task(ctx, api.TaskID{Job: job}.Slot())
	if err != nil {
		return err
	}
	return fmt.Errorf("on %s: %s", t.NodeName, cmp.Or(t.Reason, string(t.State)))
}
