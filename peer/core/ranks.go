package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// rendezvous hashes with FNV-1a and then mixes. FNV alone gives strings with a common beginning,
// as job names and node ids are, hashes that differ in few of their high bits.
func rendezvous(job string, id api.NodeID) uint64 {
	return world.Mix(world.Fnv1a(world.Fnv1a(world.FnvOffset, job+"\x00"), string(id)))
}
