package action

import (
	"strings"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// Replicate brings the copies of a load up to date, and sees to it that there are as many as its jobs want.
type Replicate struct{ record.VolumeGroup }

func (a Replicate) String() string { return "copy " + strings.Join(a.Volumes, ", ") }
