package state

import (
	"context"
	"errors"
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
	ch.CanAsk = false
	d, ok := s.Drivers[ask.Driver].(runtime.RegistryDriver)
	if !ok {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, registryWait)
	defer cancel()
	log := s.Log.WithField("job", ch.Name).WithField("image", ask.Image)
	ch.Digest, err = d.Digest(ctx, ask.Image)
	if err != nil {
		log.WithError(err).Info("no registry says which image this is now, so its tag decides on each node, or the digest that the job has")
		if errors.Is(err, runtime.ErrRefused) {
			*refused = err.Error()
		}
	}
	return true
}
