package rest_test

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

func (f *fake) PlanAfter(ctx context.Context, job api.Job, _ []api.AssumedTask, o api.WriteOptions) (api.Job, error) {
	return f.Plan(ctx, job, false, o)
}
