package requests

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/images"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime"
)

// searchesAtOnce is how many images are looked for at the same time.
const searchesAtOnce = 8

var _ api.ImageChecker = (*Requests)(nil) // the server of the API looks for it

// MissingImages lists the images of jobs that cannot be had any more, see api.ImageChecker.
func (rq *Requests) MissingImages(ctx context.Context) ([]api.MissingImage, error) {
	w := rq.state.View()
	if err := w.Ready(); err != nil {
		return nil, err
	}
	d := state.DriverWith[runtime.ImageDriver](rq.state)
	if d == nil || rq.parts.Images == nil {
		return nil, api.Errorf(api.NotSupported, "node %s runs no containers", rq.cfg.Name)
	}
	type need struct{ image, pull string }
	others := rq.state.PeersWithDriver(w, d.Name())
	missing := map[need]*bool{}
	jobs := slices.DeleteFunc(slices.Clone(w.CurrentJobs()), func(j *record.Job) bool {
		return j.Spec.Driver != d.Name() || j.Stopped || j.Lifecycle().Batch && !j.Lifecycle().Scheduled
	})
	var searches errgroup.Group
	searches.SetLimit(searchesAtOnce)
	for _, j := range jobs {
		for _, image := range j.Spec.Images() {
			if n := (need{image, j.Spec.Pull}); missing[n] == nil {
				result := new(bool)
				missing[n] = result
				searches.Go(func() error {
					*result = rq.parts.Images.Missing(ctx, n.image, n.pull, others)
					return ctx.Err()
				})
			}
		}
	}
	if err := searches.Wait(); err != nil {
		return nil, err
	}
	out := []api.MissingImage{}
	for _, j := range jobs {
		for _, image := range j.Spec.Images() {
			if *missing[need{image, j.Spec.Pull}] {
				out = append(out, api.MissingImage{Job: j.Spec.Name, Image: image, Hint: images.Advice(j.Spec.Name, image)})
			}
		}
	}
	return out, nil
}
