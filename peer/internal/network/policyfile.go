package network

import (
	"context"
	"encoding/json"
	"os"
	"reflect"
	"time"

	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/internal/network/mesh"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// In an isolated cluster a node has its policy in a file too. Old agents, which have no table, follow it. The next agent finds the
// networks of removed jobs there.

// loadPolicy returns the stored policy, or that of an open cluster if none can be read.
func (n *Network) loadPolicy() (p mesh.Policy) {
	b, err := os.ReadFile(n.cfg.Dir.File(identity.Networks))
	if err != nil || json.Unmarshal(b, &p) != nil {
		return mesh.Policy{}
	}
	return p
}

// storePolicy replaces the stored policy with next, and returns the one that is stored then.
func (n *Network) storePolicy(stored, next mesh.Policy) mesh.Policy {
	if !next.Isolated {
		next = mesh.Policy{}
	}
	if reflect.DeepEqual(stored, next) {
		return stored
	}
	if err := writePolicy(n.cfg.Dir.File(identity.Networks), next); err != nil {
		n.log.WithError(err).Warn("the networks of jobs cannot be stored: old agents may keep connections that are forbidden now")
		return stored
	}
	return next
}

func writePolicy(file string, p mesh.Policy) error {
	if !p.Isolated {
		return os.RemoveAll(file)
	}
	b, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return atomicfile.Replace(file, b)
}

// followSuccessor ends those connections of an old agent that the policy of the present one forbids, until ctx ends.
func (n *Network) followSuccessor(ctx context.Context) {
	for timing.Sleep(ctx, time.Second) {
		if p := n.loadPolicy(); p.Isolated {
			n.mesh.SetPolicy(p)
		}
	}
}
