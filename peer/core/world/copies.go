package world

import (
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// NodeOfEngine returns the node that looks after an engine, or nil if none has it any more.
func (w *World) NodeOfEngine(engine string) *Node {
	with := w.NodesWith(&record.Volume{Key: record.VolumeKey{Engine: engine}})
	if with[0] == "" {
		return nil
	}
	if i := slices.IndexFunc(with, func(id api.NodeID) bool { return w.Node(id).Up() }); i >= 0 {
		return w.Node(with[i])
	}
	return w.Node(with[0])
}
