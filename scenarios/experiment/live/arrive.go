package live

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// submitLimit is how long a node may take to accept an arriving job. The job is then submitted again, since the node may be frozen.
const submitLimit = 5 * time.Second

// A stream submits the jobs of an arrive step in the background.
type stream struct {
	jobs        []string
	submissions *errgroup.Group
}

// arrive begins to submit the jobs of a step, until the last one or the end of ctx. Each is sent at its own time, so a slow cluster does
// not lower the load.
func (x *run) arrive(ctx context.Context, c experiment.Case, s experiment.Step) *stream {
	submissions, ctx := errgroup.WithContext(ctx)
	arriving := &stream{submissions: submissions}

	began := time.Now()
	for _, arrival := range c.Arrivals(s, x.rand) {
		job := s.NewJob(x.sandbox)
		job.Name = arrival.Job
		x.jobs[job.Name] = job
		arriving.jobs = append(arriving.jobs, job.Name)

		submissions.Go(func() error {
			if !timing.Sleep(ctx, arrival.After-time.Since(began)) {
				return ctx.Err()
			}
			return x.submit(ctx, s, job)
		})
	}
	return arriving
}

// submit creates an arriving job. Its error is a [StepError] if the job is wrong, and an [Unfinished] if no node answers.
func (x *run) submit(ctx context.Context, s experiment.Step, job api.Job) error {
	x.note(results.Event{What: results.LabAsked, Job: job.Name, Tasks: job.Replicas, JobType: job.Type})
	err := x.ask(ctx, func(c api.Service) error {
		ctx, cancel := context.WithTimeout(ctx, submitLimit)
		defer cancel()
		_, err := c.Submit(ctx, job, api.WriteOptions{Key: job.Name}) // with the key, a second try does not run the job again
		return err
	})

	switch {
	case err == nil:
		return nil
	case errors.Is(err, errRejected):
		return &StepError{s, err}
	}
	return &Unfinished{fmt.Sprintf("%s could not be submitted: %v", job.Name, err)}
}
