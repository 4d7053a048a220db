package requests

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/images"
	"github.com/exitae337/orchestergo/runtime"
)

// searchesAtOnce is how many images are looked for at the same time.
const searchesAtOnce = 8

// briefSearch is how long a request waits for the search if it can do without the result.
const briefSearch = 6 * time.Second

// MissingImages lists the images of jobs that cannot be had any more, see api.Service.
func (rq *Requests) MissingImages(ctx context.Context) ([]api.MissingImage, error) {
	w := rq.state.View()
	if err := w.CheckReady(); err != nil {
		return nil, err
	}
	specs := lastingJobs(w)
	missingOf, err := rq.searchUntilDone(ctx, specs, "")
	if err != nil {
		return nil, err
	}
	out := []api.MissingImage{}
	for _, spec := range specs {
		for _, image := range missingOf(spec) {
			out = append(out, api.MissingImage{Job: spec.Name, Image: image, Hint: images.Advice(spec.Name, image)})
		}
	}
	return out, nil
}

// lastingJobs returns the jobs that will start tasks again: all but stopped ones, and batch jobs without a schedule.
func lastingJobs(w *world.World) (specs []*api.Job) {
	for _, j := range w.CurrentJobs() {
		if !j.Stopped && (!j.Lifecycle().Batch || j.Lifecycle().Scheduled) {
			specs = append(specs, &j.Spec)
		}
	}
	return specs
}

// searchImages is searchUntilDone with a time limit. An image whose registry has not answered by then does not count as missing.
func (rq *Requests) searchImages(ctx context.Context, specs []*api.Job, without api.NodeID) (func(*api.Job) []string, error) {
	brief, cancel := context.WithTimeout(ctx, briefSearch)
	defer cancel()
	missingOf, err := rq.searchUntilDone(brief, specs, without)
	if errors.Is(err, context.DeadlineExceeded) {
		err = ctx.Err()
	}
	return missingOf, err
}

// searchUntilDone looks for the images of specs. The function that it returns lists those of one of them that no live node has, and no
// registry gives. What the node without has does not count; it may be "".
func (rq *Requests) searchUntilDone(ctx context.Context, specs []*api.Job, without api.NodeID) (func(*api.Job) []string, error) {
	d := rq.state.DriverWith[runtime.ImageDriver]()
	if d == nil || rq.parts.Images == nil {
		return nil, api.Errorf(api.NotSupported, "node %s does not run containers", rq.cfg.Name)
	}
	imagesOf := func(spec *api.Job) []string {
		if spec.Driver != d.Name() {
			return nil
		}
		return spec.Images()
	}
	type need struct{ image, pull string }
	others := rq.state.PeersWithDriver(rq.state.View(), d.Name())
	isMissing := rq.parts.Images.Missing
	if without == rq.state.ID {
		isMissing = rq.parts.Images.MissingElsewhere
	} else if id, err := rq.state.RPC.PeerID(without); err == nil {
		delete(others, id)
	}
	missing := map[need]*bool{}
	var searches errgroup.Group
	searches.SetLimit(searchesAtOnce)
	for _, spec := range specs {
		for _, image := range imagesOf(spec) {
			if n := (need{image, spec.Pull}); missing[n] == nil {
				result := new(bool)
				missing[n] = result
				searches.Go(func() error {
					*result = isMissing(ctx, n.image, n.pull, others)
					return ctx.Err()
				})
			}
		}
	}
	missingOf := func(spec *api.Job) []string {
		return slices.DeleteFunc(imagesOf(spec), func(image string) bool { return !*missing[need{image, spec.Pull}] })
	}
	return missingOf, searches.Wait()
}
