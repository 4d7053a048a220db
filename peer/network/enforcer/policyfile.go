package enforcer

import (
	"context"
	"encoding/json"
	"os"
	"time"

	"github.com/exitae337/orchestergo/peer/core/isolation"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// In an isolated cluster a node has its policy in a file too. Old agents, which have no table, follow it. The next agent finds the
// networks of removed jobs there.

// loadPolicy returns the stored policy, or that of an open cluster if none can be read.
func (e *Enforcer) loadPolicy() (p isolation.Policy) {
	b, err := os.ReadFile(e.file)
	if err != nil || json.Unmarshal(b, &p) != nil {
		return isolation.Policy{}
	}
	return p
}

// storePolicy replaces the stored policy with next, and returns the one that is stored then.
func (e *Enforcer) storePolicy(stored, next isolation.Policy) isolation.Policy {
	if !next.Isolated {
		next = isolation.Policy{}
	}
	if stored == next {
		return stored
	}
	if err := writePolicy(e.file, next); err != nil {
		e.log.WithError(err).Warn("failed to store the network policy; old agents may keep connections that are now forbidden")
		return stored
	}
	return next
}

func writePolicy(file string, p isolation.Policy) error {
	if !p.Isolated {
		return os.RemoveAll(file)
	}
	b, err := p.MarshalJSON()
	if err != nil {
		return err
	}
	return atomicfile.Replace(file, b)
}

// FollowSuccessor ends those connections of an old agent that the policy of the present one forbids, until ctx ends.
func (e *Enforcer) FollowSuccessor(ctx context.Context) {
	for timing.Sleep(ctx, time.Second) {
		if p := e.loadPolicy(); p.Isolated {
			e.mesh.SetPolicy(p)
		}
	}
}
