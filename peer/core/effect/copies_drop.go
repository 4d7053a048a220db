package effect

import "github.com/exitae337/orchestergo/api"

// VerifyReplicas has nodes read their copies of volumes against the checksums. It fails if one is damaged.
type VerifyReplicas struct {
	Volumes []string
	On      []api.NodeID
}
