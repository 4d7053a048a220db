package core_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestDismissalGoesWithItsRelay(t *testing.T) {
	c := nodetest.NewPrimary(t, 0, nil)
	key := record.DismissalKey{Kind: api.AlertOnlyRelay, Name: string(nodetest.ID("n2"))}
	dismissal, err := c.Editor().Dismiss(key, 7, c.Now)
	testkit.Must(t, err)
	c.Take(dismissal)
	c.Others[1].Status = members.Failed
	c.Pass(time.Minute)
	if !c.World(c.Now).Index.IsDismissed(key, 7) {
		t.Error("the dismissal is gone while the relay is a member")
	}
	removal, err := c.Membership.RemovalRecord(nodetest.ID("n2"), c.Now)
	testkit.Must(t, err)
	c.Take(*removal)
	c.Pass(time.Minute)
	if c.World(c.Now).Index.IsDismissed(key, 7) {
		t.Error("the dismissal is left after the relay was removed")
	}
}
