package state

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/runtime"
)

// registryWait is how long the write of a job waits for a registry to name the digest of its image. The job can do without it.
const registryWait = 3 * time.Second

// AskRegistry reports whether a change of a job has to be tried again: it has failed with err because the core does not know the
// digest of its image. AskRegistry has then asked the registry, and put the digest into ch if it got one. If the registry refuses this
// node, refused gets its message.
func (s *State) AskRegistry(ctx context.Context, ch *change.Change, err error, refused *string) bool {
	var ask *change.AskRegistry
	if !errors.As(err, &ask) {
		return false
	}
	ch.CanQueryRegistry = false
	d, ok := s.Drivers[ask.Driver].(runtime.RegistryDriver)
	if !ok {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, registryWait)
	defer cancel()
	log := s.Log.WithField("job", ch.Name).WithField("image", ask.Image)
	ch.Digest, err = d.Digest(ctx, ask.Image)
	if err != nil {
		log.WithError(err).Info("failed to resolve the image in a registry; using the job's existing digest, or else the tag on each node")
		if errors.Is(err, runtime.ErrRefused) {
			*refused = err.Error()
		}
	}

	if engine, ok := d.(runtime.ImageDriver); ok && pinsSameContent(ctx, engine, ask, ch.Digest) {
		ch.Digest = ask.Digest
	}
	return true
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
