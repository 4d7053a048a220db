package images

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/disk"
)

const (
	maxFindRequests     = 16               // how many nodes are asked for an image at once
	registryIdleTimeout = 10 * time.Second // without progress from a registry, if another node has the image
)

// Fetch gets the images that a task of job needs before it starts: its own, and those of its image mounts.
func (i *Images) Fetch(ctx context.Context, job string, spec runtime.Spec, progress func(api.TaskState, string)) error {
	for _, v := range spec.Access.Volumes {
		if !v.OfImage() {
			continue
		}
		if err := i.fetchMounted(ctx, job, v.Source, progress); err != nil {
			return fmt.Errorf("get what is to be mounted at %s: %w", v.Target, err)
		}
	}
	return i.fetchImage(ctx, job, spec, progress)
}

// fetchMounted gets the image of an image mount. Images of files that orch deploy has made are in no registry, so
// only other nodes are asked for them.
func (i *Images) fetchMounted(ctx context.Context, job, image string, progress func(api.TaskState, string)) error {
	if !strings.HasPrefix(image, api.FilesImage) {
		return i.fetchImage(ctx, job, runtime.Spec{Image: image, Pull: "missing"}, progress)
	}
	if err := i.fetchImage(ctx, job, runtime.Spec{Image: image, Pull: "never"}, progress); err != nil {
		return err
	}
	_, err := i.cfg.Engine.FindImage(ctx, image)
	if errors.Is(err, runtime.ErrNoImage) {
		return errors.New("no node has it any more: run orch deploy again")
	}
	return err
}

// fetchImage gets an image of a task, if the node lacks it: from a registry or, if none gives it, from another
// node. An image that came from no registry is transferred from a node at once.
//
// With pull "always" a registry has to answer, since only that knows whether there is something newer.
func (i *Images) fetchImage(ctx context.Context, job string, spec runtime.Spec, progress func(api.TaskState, string)) error {
	if spec.Image == "" || spec.Pull == "always" || i.has(ctx, spec.Image) {
		return nil
	}
	nodes := i.cfg.Nodes(job)
	near := nodes[:min(maxFindRequests, len(nodes))]
	found := i.Find(ctx, spec.Image, near)
	var pullErr error
	if spec.Pull != "never" && (len(found) == 0 || len(found[0].Digests) > 0) {
		pullErr = pull(ctx, i.cfg.Engine, spec, len(found) > 0, progress)
		if !errors.Is(pullErr, runtime.ErrNoImage) || errors.Is(pullErr, runtime.ErrNoPlatform) {
			return pullErr
		}
	}
	for more := range slices.Chunk(nodes[len(near):], maxFindRequests) {
		if len(found) > 0 || ctx.Err() != nil {
			break
		}
		found = i.Find(ctx, spec.Image, more)
	}
	name, _, pinned := strings.Cut(spec.Image, "@")
	switch {
	case len(found) > 0:
	case pullErr == nil, disk.IsFull(pullErr):
		return pullErr // with pull "never", Start says what is wrong
	case pinned: // it was there when the job was written, so what the registry says of a pushed image would mislead
		return fmt.Errorf("no node has image %s any more, and no registry gives it: if it was pushed, %s (%w)",
			name, Advice(job, spec.Image), pullErr)
	default:
		return fmt.Errorf("%w; no node has it either: %s", pullErr, Advice(job, spec.Image))
	}
	i.cfg.Log.WithField("image", spec.Image).WithField("from", i.cfg.NameOf(found[0].Node)).Info("copying an image from another node")
	err := i.Transfer(ctx, spec.Image, found, func(detail string) { progress(api.Pulling, detail) })
	if err != nil && pullErr != nil {
		err = fmt.Errorf("%w; nor from another node: %w", pullErr, err)
	}
	return err
}

// has reports whether the engine has an image. The driver's list may be older than a docker image prune, so it counts only if the
// engine does not deny it.
func (i *Images) has(ctx context.Context, name string) bool {
	if !i.cfg.Engine.HasImage(name) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	_, err := i.cfg.Engine.FindImage(ctx, name)
	return !errors.Is(err, runtime.ErrNoImage)
}

// pull gets the image of spec from a registry. If another node has it too, it does not wait long for a
// registry that is silent.
func pull(ctx context.Context, d runtime.Driver, spec runtime.Spec, elsewhere bool, progress func(api.TaskState, string)) error {
	if !elsewhere {
		return d.Prepare(ctx, spec, progress)
	}
	pulling, cancel := context.WithCancel(ctx)
	defer cancel()
	late := time.AfterFunc(registryIdleTimeout, cancel)
	err := d.Prepare(pulling, spec, func(state api.TaskState, detail string) {
		late.Reset(registryIdleTimeout)
		progress(state, detail)
	})
	if !late.Stop() && err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: no registry has answered within %s", runtime.ErrNoImage, registryIdleTimeout)
	}
	return err
}
