package requests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/images/catalog"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	imagesWait     = 8 * time.Second // how long an engine may take to list its images
	imagesPerFrame = 100             // how many one response lists, so that it fits into a frame
)

// An ImageLister says which images the nodes have, and which jobs are outdated. It owns the cached answers of nodes and registries.
type ImageLister struct {
	state   *state.State
	checker *catalog.Checker
}

// NewImageLister returns the ImageLister of a node, and registers its RPC handler.
func NewImageLister(s *state.State) *ImageLister {
	il := &ImageLister{state: s}
	il.checker = catalog.NewChecker(s.Ctx, catalog.Sources{Nodes: il.askForImages, Registry: il.askRegistry})
	rpc.Images.HandleStream(s.RPC, il.serveImages)
	return il
}

// ListImages lists the images of the nodes, see api.Service.
func (il *ImageLister) ListImages(ctx context.Context) (api.ImageList, error) {
	w := il.state.View()
	if err := w.CheckReady(); err != nil {
		return api.ImageList{}, err
	}
	var jobs []api.Job
	for _, j := range w.CurrentJobs() {
		jobs = append(jobs, j.Spec)
	}
	return il.askForImages(ctx).List(jobs), ctx.Err()
}

// OutdatedImages says which jobs are outdated, see api.Service.
func (il *ImageLister) OutdatedImages(ctx context.Context, refresh bool) (api.ImageReport, error) {
	w := il.state.View()
	if err := w.CheckReady(); err != nil {
		return api.ImageReport{}, err
	}
	var jobs []catalog.Job
	for _, spec := range lastingJobs(w) {
		if spec.CanPin() {
			jobs = append(jobs, catalog.Job{Job: *spec, Owners: w.NodesOfJob(spec.Name), Updating: hasOldTasks(w, w.Job(spec.Name))})
		}
	}
	if refresh {
		return il.checker.Refresh(ctx, jobs)
	}
	return il.checker.Remembered(jobs), nil
}

// hasOldTasks reports whether a task of j may still run another version.
func hasOldTasks(w *world.World, j *record.Job) bool {
	for _, a := range w.Index.Slots.Get(j.Spec.Name) {
		if !a.State.Final() && (a.Hash != j.Hash || a.ReplacedHash != "") {
			return true
		}
	}
	return false
}

// askRegistry returns the digest that the registry has for the tag of an image.
func (il *ImageLister) askRegistry(ctx context.Context, image string) (string, error) {
	d := il.state.DriverWith[runtime.CatalogDriver]()
	if d == nil {
		return "", fmt.Errorf("node %s does not run containers; connect to a node that does", il.state.Config.Name)
	}
	return d.TagDigest(ctx, image)
}

// askForImages asks all members at once which images they have.
func (il *ImageLister) askForImages(ctx context.Context) catalog.Stock {
	return il.askNodesForImages(ctx, func(api.NodeID) bool { return true })
}

// askNodesForImages is like [ImageLister.askForImages], but asks only the chosen members.
func (il *ImageLister) askNodesForImages(ctx context.Context, isChosen func(api.NodeID) bool) (stock catalog.Stock) {
	w := il.state.View()
	var mu sync.Mutex // guards stock
	var calls sync.WaitGroup
	for _, n := range w.Nodes {
		if n.Left || !isChosen(n.ID) {
			continue
		}
		name := w.NameOf(n.ID)
		calls.Go(func() {
			images, silence := il.imagesOf(ctx, n, name)
			mu.Lock()
			defer mu.Unlock()
			stock.Images = append(stock.Images, images...)
			if silence != "" {
				stock.Missing = append(stock.Missing, api.SilentNode{Node: n.ID, NodeName: name, Reason: silence})
			}
		})
	}
	calls.Wait()
	slices.SortStableFunc(stock.Images, func(a, b catalog.Held) int { return cmp.Compare(a.Node, b.Node) })
	slices.SortFunc(stock.Missing, func(a, b api.SilentNode) int { return cmp.Compare(a.NodeName, b.NodeName) })
	return stock
}

// imagesOf returns the images of the node n with that name, or else a sentence that says why not.
func (il *ImageLister) imagesOf(ctx context.Context, n *world.Node, name string) (images []catalog.Held, silence string) {
	if !n.Alive && n.ID != il.state.ID {
		return nil, fmt.Sprintf("node %s is unreachable", name)
	}
	err := rpc.Images.Allow(imagesWait).Stream(ctx, il.state.RPC, n.ID, rpc.Empty{}, func(resp rpc.ImagesResponse) error {
		for _, image := range resp.Images {
			images = append(images, catalog.Held{Node: name, ListedImage: image})
		}
		return nil
	})
	switch {
	case err == nil:
		return images, ""
	}
	return nil, fmt.Sprintf("failed to list images on node %s: %v", name, err)
}

// serveImages sends the images of this node's engine. A node that runs only processes has none.
func (il *ImageLister) serveImages(
	ctx context.Context, _ rpc.Empty, send func(rpc.ImagesResponse) error,
) (last rpc.ImagesResponse, _ error) {
	d := il.state.DriverWith[runtime.CatalogDriver]()
	if d == nil {
		return last, nil
	}
	ctx, cancel := context.WithTimeout(ctx, imagesWait)
	defer cancel()
	all, err := d.ListImages(ctx)
	if err != nil {
		return last, err
	}
	for some := range slices.Chunk(all, imagesPerFrame) {
		if err := send(rpc.ImagesResponse{Images: some}); err != nil {
			return last, err
		}
	}
	return last, nil
}
