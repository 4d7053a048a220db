package requests

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/images/catalog"
	"github.com/exitae337/orchestergo/runtime"
)

// This file finds images that a tag has meant before: for a deploy that keeps the image of a service's data, and for a write
// whose registry is down.

// earlierImageWait limits each question to the nodes or a registry, because the client may have waited for a registry already.
const earlierImageWait = 4 * time.Second

// FindPulled returns the digest of an image that a node has pulled for the tag, or "". See [catalog.Stock.Pulled].
func (il *ImageLister) FindPulled(ctx context.Context, image string) string {
	var jobDigests []string
	for _, job := range il.state.View().AllJobs() {
		if job.Spec.Digest != "" && runtime.SameTag(job.Spec.Image, image) {
			jobDigests = append(jobDigests, job.Spec.Digest)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, earlierImageWait)
	defer cancel()
	return il.askForImages(ctx).Pulled(image, jobDigests)
}

// dataImage returns the value of [api.Plan.DataImage] for a dry run that has looked up the job's image. The search may be nil.
func (rq *Requests) dataImage(ctx context.Context, planned *api.Job, search *policy.Search) *api.DataImage {
	isLocal := planned.Plan.Resolved && planned.Digest == "" // an image that was built or loaded on this node has the tag
	if planned.Plan.Action != "create" || planned.Project() == "" || planned.Pull == "always" || isLocal {
		return nil
	}

	w := rq.state.View()
	trace := volumes.TraceImage(w, planned, search)
	if len(trace.Unchecked) > 0 && !rq.mayHaveFiles(ctx, trace.Node, trace.Unchecked) {
		trace = volumes.ImageTrace{}
	}

	var last *api.DataImage
	switch {
	case trace.Digest != "":
		last = rq.checkImage(ctx, planned, trace.Node, api.DataImage{Digest: trace.Digest, Since: trace.Since})
	case trace.ByTag:
		last = rq.taggedImage(ctx, planned, trace)
	case trace.Expected:
		last = &api.DataImage{State: api.DataImageUnknown}
	}

	sibling := volumes.DataSibling(w, planned)
	if last != nil || sibling == nil {
		return last
	}
	siblingImage := api.DataImage{Job: sibling.Spec.Name, Digest: sibling.Spec.Digest, Since: sibling.UpdatedAt.UTC()}
	return rq.checkImage(ctx, planned, cmp.Or(w.NodesOfJob(sibling.Spec.Name)...), siblingImage)
}

// askNearData lists the images of this node and of the node with the data, so that a slow third node delays no deploy.
func (rq *Requests) askNearData(ctx context.Context, dataNode api.NodeID) catalog.Stock {
	return rq.parts.ImageLister.askNodesForImages(ctx, func(id api.NodeID) bool { return id == dataNode || id == rq.state.ID })
}

// isPushed reports whether this node has resolved the planned job's tag to an image that a user has pushed.
func (rq *Requests) isPushed(stock catalog.Stock, planned *api.Job) bool {
	return stock.IsLocal(rq.state.View().NameOf(rq.state.ID), planned.Digest)
}

// taggedImage returns the image that has the planned job's tag on the node of a trace, or nil if that does not decide the job's image.
func (rq *Requests) taggedImage(ctx context.Context, planned *api.Job, trace volumes.ImageTrace) *api.DataImage {
	stock := rq.askNearData(ctx, trace.Node)
	if rq.isPushed(stock, planned) {
		return nil
	}

	digest, created := stock.Tagged(rq.state.View().NameOf(trace.Node), planned.Image, planned.Digest)
	isSilent := slices.ContainsFunc(stock.Missing, func(silent api.SilentNode) bool { return silent.Node == trace.Node })
	switch {
	case digest != "":
		return &api.DataImage{State: api.DataImageAvailable, Digest: digest, Since: created}
	case isSilent:
		return &api.DataImage{State: api.DataImageUnconfirmed}
	case trace.Expected:
		return &api.DataImage{State: api.DataImageUnknown}
	}
	return nil
}

// checkImage returns an earlier image of the planned job with its state, or nil if a user has pushed another one since.
func (rq *Requests) checkImage(ctx context.Context, planned *api.Job, dataNode api.NodeID, last api.DataImage) *api.DataImage {
	last.State = api.DataImageAvailable
	if planned.Plan.Resolved && planned.Digest == last.Digest {
		return &last
	}

	stock := rq.askNearData(ctx, dataNode)
	if rq.isPushed(stock, planned) || stock.WasPushed(planned.Image, last.Digest, last.Since) {
		return nil
	}
	if stock.Has(last.Digest) {
		return &last
	}

	listCtx, cancel := context.WithTimeout(ctx, earlierImageWait)
	defer cancel()
	stock = rq.parts.ImageLister.askForImages(listCtx)
	if !stock.Has(last.Digest) {
		last.State = rq.stateInRegistry(ctx, planned, last.Digest, len(stock.Missing) == 0)
	}
	return &last
}

// stateInRegistry returns the state of an earlier image of the planned job that no node has listed.
func (rq *Requests) stateInRegistry(ctx context.Context, planned *api.Job, digest string, allNodesListed bool) api.DataImageState {
	ctx, cancel := context.WithTimeout(ctx, earlierImageWait)
	defer cancel()
	_, err := rq.parts.ImageLister.askRegistry(ctx, planned.Image+"@"+digest)

	// Some registries refuse a request for an image that they lack. That is no wrong login if the tag was found.
	isAbsent := cerrdefs.IsNotFound(err) || errors.Is(err, runtime.ErrRefused) && planned.Plan.Resolved
	switch {
	case err == nil:
		return api.DataImageAvailable
	case isAbsent && allNodesListed:
		return api.DataImageGone
	}
	return api.DataImageUnconfirmed
}

// mayHaveFiles reports whether any of the directories of a node has files, or cannot be inspected.
func (rq *Requests) mayHaveFiles(ctx context.Context, node api.NodeID, dirs []string) bool {
	ctx, cancel := context.WithTimeout(ctx, earlierImageWait)
	defer cancel()
	return slices.ContainsFunc(dirs, func(dir string) bool {
		path, err := rq.PreparePath(ctx, api.PathRequest{Node: string(node), Path: dir})
		return err != nil || path.Found != api.PathMissing && path.Found != api.PathEmpty
	})
}
