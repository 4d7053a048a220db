package state

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/runtime"
)

// registryWait is how long a write waits for a registry. A job can do without its answer.
const registryWait = 3 * time.Second

// AskRegistry reports whether ch has to be tried again, since it has failed with err because the core
// does not know what a registry has. Then it has asked the registry. If that refuses this
// node, refused gets its words.
func (p *State) AskRegistry(ctx context.Context, ch *change.Change, err error, refused *string) bool {
	var ask *change.AskRegistry
	if !errors.As(err, &ask) {
		return false
	}
	ch.CanAsk = false
	d, ok := p.Drivers[ask.Driver].(runtime.RegistryDriver)
	if !ok {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, registryWait)
	defer cancel()
	log := p.Log.WithField("job", ch.Name).WithField("image", ask.Image)
	if ch.Digest, err = d.Digest(ctx, ask.Image); err != nil {
		log.WithError(err).Info("no registry says which image this is now, so its tag decides on each node, or the digest that the job has")
		if errors.Is(err, runtime.ErrRefused) {
			*refused = err.Error()
		}
	}
	return true
}
