package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// NewWriter returns the writer of a boot of a node.
func NewWriter(node api.NodeID, boot string) record.Writer {
	return record.Writer(string(node) + "." + boot)
}
