package runtime

import "context"

// A SharedDriver is a Driver whose engine other clusters may use too.
type SharedDriver interface {
	// UseBy says how the cluster with that id uses the engine. It changes nothing.
	UseBy(ctx context.Context, cluster string) (Use, error)
}

// Use is what a cluster has on an engine.
type Use struct {
	Tasks    []string // the tasks whose containers run or are paused, such as "web.0", sorted
	DataDirs []string // the data directories of the nodes that have a network there; their agents need not run
}
