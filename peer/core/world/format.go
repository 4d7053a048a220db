package world

import "github.com/exitae337/orchestergo/api"

// CanRead reports whether the node reads records of that format. All nodes of a cluster read the first two.
func (n *Node) CanRead(format int) bool { return format <= max(n.Reads, api.FormatTwo) }
