package state

// This file has what users' changes need in order to win over those of a minority.

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
)

// WriteSetting is [State.WriteRecord] for a user's change to a setting. It takes the lock of the records whose keys have the given
// prefix, and so learns whether this node sees a majority.
func (s *State) WriteSetting(ctx context.Context, prefix, what string, next func(*core.Core, time.Time) (*gossip.Record, error)) error {
	lock, err := s.LockTopic(ctx, gossip.Topic{Name: prefix, Prefixes: []string{prefix}})
	if err != nil {
		return err
	}

	_, err = s.WriteLocked(ctx, lock, what, func(c *core.Core, now time.Time) ([]gossip.Record, error) { return AsList(next(c, now)) })
	return err
}

// memberCount is the table's callback for the number of members.
func (s *State) memberCount() int {
	return s.Get(func(c *core.Core) int { return c.Peers.CountMembers() })
}
