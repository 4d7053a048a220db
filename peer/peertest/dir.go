package peertest

import (
	"path/filepath"
)

// dataDirName is the name of the data directory in the root directory of a node.
const dataDirName = "orch"

// DataDirs returns a pattern for [filepath.Glob] that matches the data directories of all nodes.
func (c *Cluster) DataDirs() string { return filepath.Join(c.Dir, "*", dataDirName) }
