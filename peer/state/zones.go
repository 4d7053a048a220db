package state

import (
	"path"
	"sync"
	"time"
)

// zones has the time zones that were loaded, by name.
var zones sync.Map

// Zone returns the time zone of that name. It reads the file of each zone only once, since the core asks under the node's lock
// whenever it decodes a job with a schedule. Names that are no zone are not remembered, so records cannot fill the memory.
// New rules of a zone that was already read take effect when the agent restarts.
func Zone(name string) (*time.Location, error) {
	if z, ok := zones.Load(name); ok {
		return z.(*time.Location), nil
	}
	z, err := time.LoadLocation(name)
	if err == nil && path.Clean(name) == name {
		zones.Store(name, z)
	}
	return z, err
}
