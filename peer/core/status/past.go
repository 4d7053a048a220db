package status

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// PastAt returns the latest moment of a volume's copies that is not after at, or the last one if at is nil, and the node that can
// bring it back. If there is none, oldest is the first moment that some copy remembers, or zero.
func PastAt(copies []api.VolumeCopy, at *time.Time) (node api.NodeID, moment, oldest time.Time) {
	for _, c := range copies {
		for _, m := range c.Past {
			if oldest.IsZero() || m.Before(oldest) {
				oldest = m
			}
			if m.After(moment) && (at == nil || !m.After(*at)) {
				node, moment = c.Node, m
			}
		}
	}
	return node, moment, oldest
}
