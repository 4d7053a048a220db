package state

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/runtime"
)

// These are the times for which the write of a job waits for a registry to name the digest of its image.
const (
	registryWait = 4 * time.Second  // the job can do without a digest
	outdatedWait = 18 * time.Second // the job would get an image that a node has pulled earlier
	newestWait   = 25 * time.Second // the job asks for the newest image; commands wait 30 s for a response
)

// AskRegistry reports whether a change of a job has to be tried again: it has failed with err because the core does not know the
// digest of its image. AskRegistry has then put the digest into ch, or returns why the lookup has failed. After a
// failure, ch may have the digest of an image that a node has pulled earlier.
func (s *State) AskRegistry(ctx context.Context, ch *change.Change, err error) (asked bool, failure error) {
	var ask *change.AskRegistry
	if !errors.As(err, &ask) {
		return false, nil
	}

	// A node without the driver cannot ask the registry, which may well answer the others.
	findPulled := func() string { return "" }
	if ask.IsNew && !ask.Always && s.Drivers[ask.Driver] != nil && s.FindPulled != nil {
		findPulled = sync.OnceValue(func() string { return s.FindPulled(ctx, ask.Image) })
	}

	wait := outdatedWait
	if ask.Always {
		wait = newestWait
	}
	lookupCtx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()

	// Give up early unless the job would then get an earlier image, which may be outdated. Otherwise each node pulls the tag itself.
	shortWait := time.AfterFunc(registryWait, func() {
		if !ask.Always && findPulled() == "" {
			cancel()
		}
	})
	defer shortWait.Stop()

	ch.CanQueryRegistry = false
	ch.Digest, failure = s.lookUpDigest(lookupCtx, ask)
	if failure == nil {
		return true, nil
	}
	if errors.Is(lookupCtx.Err(), context.Canceled) && ctx.Err() == nil {
		wait = registryWait
		failure = context.DeadlineExceeded
	}
	if errors.Is(failure, context.DeadlineExceeded) {
		failure = fmt.Errorf("image %s: the registry did not respond within %s", ask.Image, wait)
	}

	ch.LookupError = failure.Error()
	s.Log.WithField("job", ch.Name).WithField("image", ask.Image).WithError(failure).
		Info("failed to resolve the image in a registry; using the job's existing digest, an image pulled earlier, or the tag on each node")
	if !cerrdefs.IsNotFound(failure) { // a registry that has withdrawn the tag is not down
		ch.Digest = findPulled()
	}
	return true, failure
}

// lookUpDigest returns the digest that a job's image has now, or "" for a local image without one.
func (s *State) lookUpDigest(ctx context.Context, ask *change.AskRegistry) (string, error) {
	if s.Drivers[ask.Driver] == nil {
		return "", fmt.Errorf("node %s does not run containers; connect to a node that does", s.Config.Name)
	}
	d, ok := s.Drivers[ask.Driver].(runtime.RegistryDriver)
	if !ok {
		return "", nil
	}

	digest, err := d.Digest(ctx, ask.Image)
	engine, hasImages := d.(imageEngine)
	switch {
	case err != nil || !hasImages:
		return digest, err
	case digest == "" && ask.Digest != "":
		return lookPastLocalImage(ctx, engine, ask)
	case pinsSameContent(ctx, engine, ask, digest):
		return ask.Digest, nil
	}
	return digest, nil
}

// An imageEngine is a driver that has local images and can ask registries.
type imageEngine interface {
	runtime.ImageDriver
	runtime.CatalogDriver
}

// lookPastLocalImage returns the digest for a pinned job whose tag a local image has taken on this node.
// If the job's image came from a registry, that registry still decides.
func lookPastLocalImage(ctx context.Context, engine imageEngine, ask *change.AskRegistry) (string, error) {
	pinned := ask.Image + "@" + ask.Digest
	image, err := engine.FindImage(ctx, pinned)
	if err == nil && len(image.Digests) == 0 {
		return ask.Digest, nil
	}

	// The job's image may be a local one of other nodes, and the registry may have a stranger's under its name.
	if err != nil {
		if _, err := engine.TagDigest(ctx, pinned); err != nil {
			return "", fmt.Errorf("image %s: %w (to use the node's local image, run: orch image push %s)", pinned, err, ask.Image)
		}
	}
	return engine.TagDigest(ctx, ask.Image)
}

// pinsSameContent reports whether digest is the ID of a local image, and the job's present digest is only another ID of the same content.
// The job then keeps its digest, so that neither a request to a node with another image store nor a rebuild of the same files replaces
// its tasks. Digests of registries are never equivalent: they also stand for the images of other platforms.
func pinsSameContent(ctx context.Context, engine runtime.ImageDriver, ask *change.AskRegistry, digest string) bool {
	if digest == "" || ask.Digest == "" || digest == ask.Digest {
		return false
	}

	image, err := engine.FindImage(ctx, ask.Image)
	return err == nil && image.ID == digest && len(image.Digests) == 0 && slices.Contains(image.OtherIDs, ask.Digest)
}
