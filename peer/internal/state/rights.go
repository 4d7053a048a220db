package state

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// May applies a check of package rights to the caller and a name, unless the caller is an admin.
func (s *State) May(ctx context.Context, check func(*rights.Cluster, api.Token, string) error, name string) error {
	who := api.CallerOf(ctx)
	if who.Role == api.AdminRole {
		return nil
	}
	return check(s.View().Rights(), who, name)
}
