package action

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Migrate brings the volumes of tasks to another node, and has the tasks follow.
type Migrate struct {
	record.VolumeGroup
	To api.NodeID // "" is any node that takes the tasks
}

func (a Migrate) String() string {
	return fmt.Sprintf("carry %s to %s", strings.Join(a.Volumes, ", "), cmp.Or(a.To.Short(), "any node"))
}
