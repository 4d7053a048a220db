package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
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
			return fmt.Errorf("cannot fetch the files to mount at %s: %w", v.Target, err)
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
		return errors.New("no longer found on any node; to fix, run: orch deploy")
	}
	return err
}

// fetchImage gets an image of a task, if the node lacks it: from a registry or, if none gives it, from another node. An image that is not
// known to come from a registry is transferred from a node at once, since a registry may have a stranger's image under its name.
//
// With pull "always" a registry has to answer, since only that knows whether there is something newer.
func (i *Images) fetchImage(ctx context.Context, job string, spec runtime.Spec, progress func(api.TaskState, string)) error {
	if spec.Image == "" || spec.Pull == "always" {
		return nil
	}
	if image, err := i.cfg.Engine.FindImage(ctx, spec.Image); !errors.Is(err, runtime.ErrNoImage) {
		return cmp.Or(err, checkNameOfFiles(image, spec.Image))
	}

	if spec.IsRepair {
		progress(api.Pulling, "looking for the image") // a silent source must not look like a stalled start
	}
	return i.fetchMissing(ctx, job, spec, progress)
}

// checkNameOfFiles fails if a job refers to an uploaded directory by an image ID or another name. A token's right to a directory is
// checked by its name, and every token can list the IDs.
func checkNameOfFiles(image runtime.Image, name string) error {
	isUpload := image.Arch == "" && len(image.Layers) == 1 && len(image.Digests) == 0
	if isUpload && !strings.HasPrefix(name, api.FilesImage) {
		return fmt.Errorf("image %s is an uploaded directory, which can be used only by its name %sHASH", name, api.FilesImage)
	}
	return nil
}

// fetchMissing gets an image that this node lacks, from a registry or from one of the nodes.
func (i *Images) fetchMissing(ctx context.Context, job string, spec runtime.Spec, progress func(api.TaskState, string)) error {
	nodes := i.cfg.Nodes(job)
	near := nodes[:min(maxFindRequests, len(nodes))]
	found := i.Find(ctx, spec.Image, near)

	var pullErr error
	if registryComesFirst(spec, found) {
		pullErr = i.pull(ctx, spec, len(found) > 0, progress)
		if !errors.Is(pullErr, runtime.ErrNoImage) || errors.Is(pullErr, runtime.ErrNoPlatform) {
			return pullErr
		}
	}

	for more := range slices.Chunk(nodes[len(near):], maxFindRequests) {
		if slices.ContainsFunc(found, Source.canSend) || ctx.Err() != nil {
			break
		}
		found = append(found, i.Find(ctx, spec.Image, more)...)
	}
	if len(found) == 0 {
		return nowhereError(job, spec.Image, pullErr)
	}

	err := i.fetchFromNodes(ctx, spec.Image, found, progress)
	switch {
	case err == nil:
		return nil
	case pullErr != nil:
		return fmt.Errorf("%w; also failed to copy the image from another node: %w", pullErr, err)
	case spec.Pull != "never" && isPinned(spec.Image) && i.pull(ctx, spec, true, progress) == nil:
		return nil // the digest guarantees that this is the same image
	}
	return err
}

// registryComesFirst reports whether to ask the registry for the image of spec before the nodes that were found to have it.
func registryComesFirst(spec runtime.Spec, found []Source) bool {
	return spec.Pull != "never" && (len(found) == 0 || len(found[0].Digests) > 0)
}

func isPinned(image string) bool { return strings.Contains(image, "@") }

// nowhereError returns the error for an image of a job that no node has. PullErr is that of the registry, or nil if it was not asked.
func nowhereError(job, image string, pullErr error) error {
	name, _, _ := strings.Cut(image, "@")
	switch {
	case pullErr == nil, IsFull(pullErr):
		return pullErr // with pull "never", Start says what is wrong
	case errors.Is(pullErr, runtime.ErrPullLimit):
		return pullErr // it has its own advice
	case isPinned(image): // the image may have come from a push, or its registry may only be down
		return fmt.Errorf("no node has image %s, and the pull failed (%w); if it is not from a registry, %s", name, pullErr, Advice(job, image))
	}
	return fmt.Errorf("%w; image not found on any node either: %s", pullErr, Advice(job, image))
}

// fetchFromNodes is like [Images.Transfer], but never takes a tag from an image that was built or pulled here during the transfer.
func (i *Images) fetchFromNodes(ctx context.Context, name string, from []Source, progress func(api.TaskState, string)) error {
	if err := checkNameOfFiles(from[0].Image, name); err != nil {
		return err
	}

	i.cfg.Log.WithField("image", name).WithField("from", i.cfg.NameOf(from[0].Node)).Info("copying an image from another node")
	image, err := i.fetchOnce(ctx, from, func(detail string) { progress(api.Pulling, detail) })
	if err != nil {
		return err
	}

	if isPinned(name) {
		return i.name(ctx, image, i.withConfirmedTag(ctx, name, from[0]), from[0])
	}
	if _, err := i.cfg.Engine.FindImage(ctx, name); !errors.Is(err, runtime.ErrNoImage) {
		return err
	}
	return i.name(ctx, image, name, from[0])
}

// pull gets the image of spec from a registry, making room for it if necessary.
func (i *Images) pull(ctx context.Context, spec runtime.Spec, elsewhere bool, progress func(api.TaskState, string)) error {
	return i.WithRoom(ctx, func() error { return pullOnce(ctx, i.cfg.Engine, spec, elsewhere, progress) })
}

// pullOnce has the engine pull the image of spec. If another node has it too, it does not wait long for a registry that is silent.
func pullOnce(ctx context.Context, d runtime.Driver, spec runtime.Spec, elsewhere bool, progress func(api.TaskState, string)) error {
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
		return fmt.Errorf("%w: the registry did not respond within %s", runtime.ErrNoImage, registryIdleTimeout)
	}
	return err
}
