package runtime

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

// A SharedDriver is a Driver whose engine other clusters may use too.
type SharedDriver interface {
	// UseBy says how the cluster with that id uses the engine. It changes nothing.
	UseBy(ctx context.Context, cluster string) (Use, error)
	// OtherContainers lists the containers of all other clusters that mount something, also those that have ended, sorted by name.
	OtherContainers(ctx context.Context) ([]OtherContainer, error)
	// OtherNodes lists the nodes of all other clusters that have a network on the engine. Their agents need not run.
	OtherNodes(ctx context.Context) ([]OtherNode, error)
	// Resolve says to which data a named volume or a bind mount leads on the engine.
	Resolve(ctx context.Context, v api.Volume) (Mount, error)
}

// Use is what a cluster has on an engine.
type Use struct {
	Tasks    []string // the tasks whose containers run or are paused, such as "web.0", sorted
	DataDirs []string // the data directories of the nodes that have a network there; their agents need not run
}

// An OtherContainer is the container of a task of another cluster.
type OtherContainer struct {
	Name    string
	Cluster string
	Running bool // also while it is paused
	Mounts  []Mount
}

// An OtherNode is a node of another cluster.
type OtherNode struct {
	Cluster string
	DataDir string
}

// A Mount says which data a container reaches.
type Mount struct {
	Volume   string // the name of the volume, or "" for a bind mount
	Path     string // where the data are on the machine, without symbolic links; "" if that is not known
	Exists   bool   // the engine has the volume
	ReadOnly bool
}
