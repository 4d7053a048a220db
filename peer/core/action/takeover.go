package action

import (
	"strings"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// Promote makes this node the home of volumes of which it has copies.
type Promote struct{ record.VolumeGroup }

func (a Promote) String() string { return "take over " + strings.Join(a.Volumes, ", ") }
