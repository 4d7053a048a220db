package jobview

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// NameTaken adds hint, and the generation and age of the existing job, to an error that says that a job's name is taken. It returns
// other errors unchanged.
func NameTaken(err error, now time.Time, hint string) error {
	var e *api.Error
	if !errors.As(err, &e) || e.Code != api.JobExists {
		return err
	}
	taken := *e
	taken.Hint = hint
	if e.Current != nil {
		taken.Detail = fmt.Sprintf("the job already exists (version %d, %s)", e.Current.Generation, output.Ago(now, e.Current.CreatedAt))
	}
	return &taken
}

// ChangedJob returns a job for printing after a change. It reads the job again for its current status, unless the format is "name".
func ChangedJob(ctx context.Context, c console.Client, job api.Job, format string) (output.List[api.Job], error) {
	if format == "name" {
		return output.One(job)
	}
	l, err := console.ReadList[api.Job](ctx, c, "/v1/jobs/"+job.Name, nil)
	if err != nil {
		return l, fmt.Errorf("cannot show %s: %w", job.Name, err)
	}
	return l, nil
}
