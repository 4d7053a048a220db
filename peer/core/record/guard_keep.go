package record

import (
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
)

// AwaitsQuorum reports whether the attempt waits for that.
func (a *Assignment) AwaitsQuorum() bool {
	return (a.State == api.Starting || a.State == api.Accepted) && strings.HasPrefix(a.Reason, reason.NoMembers)
}
