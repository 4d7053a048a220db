package record

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// LeftData is data of a slot in directories of a node that its tasks have left.
type LeftData struct {
	Node    api.NodeID `json:"node"`
	Sources []string   `json:"sources"` // the paths
	Until   time.Time  `json:"until"`
}

// WithoutNode returns a copy of all without those of one node.
func WithoutNode(all []LeftData, node api.NodeID) []LeftData {
	return slices.DeleteFunc(slices.Clone(all), func(l LeftData) bool { return l.Node == node })
}
