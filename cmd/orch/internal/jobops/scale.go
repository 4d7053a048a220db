package jobops

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// A Size is the number of tasks that a job is to have.
type Size struct {
	Job      string
	Tasks    int
	Relative bool // Tasks is added to the present number, and may be negative
}

// ParseSizes parses sizes such as web=5 and api=+2, each for another job.
func ParseSizes(texts []string) (sizes []Size, _ error) {
	for _, text := range texts {
		name, number, ok := strings.Cut(text, "=")
		if !ok {
			return nil, exit.Usagef("invalid argument %q: expected JOB=N, such as web=3", text)
		}
		n, err := strconv.Atoi(number)
		if err != nil || n < -api.MaxReplicas || n > api.MaxReplicas {
			return nil, exit.Usagef("%q: the number of tasks must be from 0 to %d", text, api.MaxReplicas)
		}
		sizes = append(sizes, Size{Job: name, Tasks: n, Relative: strings.ContainsAny(number, "+-")})
	}
	return sizes, console.EachOnce(jobsOf(sizes), console.CheckJobName)
}

func jobsOf(sizes []Size) []string { return output.Texts(sizes, func(s Size) string { return s.Job }) }

// Scale sets how many tasks jobs have.
func (ch Changer) Scale(ctx context.Context, sizes []Size) error {
	names := jobsOf(sizes)
	warn := func(ctx context.Context, c console.Client, name string, old api.Job) {
		size := sizes[slices.Index(names, name)]
		if size.Relative {
			size.Tasks += old.Replicas
		}
		scaled := old
		scaled.Replicas = size.Tasks
		preview.WarnOfScaleDown(ctx, ch.report(), c, old, scaled)
	}

	write := func(ctx context.Context, c console.Client, name string) (api.Written, error) {
		size := sizes[slices.Index(names, name)]
		if size.Relative {
			return scaleBy(ctx, c, name, size.Tasks)
		}
		return c.Scale(ctx, name, size.Tasks, api.WriteOptions{})
	}

	wait := func(ctx context.Context, j *progress.Job, before progress.Status) error {
		return UntilReached(ctx, j, before, nil)
	}
	return ch.Apply(ctx, Change{Verb: verbScale, Write: write, Wait: wait, warn: warn}, names)
}

// scaleBy adds more, which may be negative, to the number of tasks of a job. If somebody else changes the job at the same time, it
// tries again on top of that change.
func scaleBy(ctx context.Context, c console.Client, name string, more int) (api.Written, error) {
	job, err := c.Job(ctx, name)
	if err != nil {
		return api.Written{}, err
	}

	for {
		n := job.Replicas + more
		if n < 0 || n > api.MaxReplicas {
			return api.Written{}, api.Errorf(api.Invalid, "the job has %s, and can only be scaled to between 0 and %d",
				output.Count(job.Replicas, "task"), api.MaxReplicas)
		}
		w, err := c.Scale(ctx, name, n, api.WriteOptions{IfMatch: job.ETag})
		var stale *api.Error
		if !errors.As(err, &stale) || stale.Code != api.Stale || stale.Current == nil {
			return w, err
		}
		job = *stale.Current
	}
}
