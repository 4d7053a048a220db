package api

import (
	"path"
	"strings"
)

// PathRequest identifies a path on a node.
type PathRequest struct {
	Node   string `json:"node,omitempty"` // the node's ID, short ID or name; defaults to the responding node
	Path   string `json:"path"`
	Create bool   `json:"create,omitempty"` // create the directory and its parents if missing
}

// Validate returns an Invalid error unless the path is absolute and clean.
func (r PathRequest) Validate() error {
	const longest = 4096
	var bad fieldErrors
	if !path.IsAbs(r.Path) || path.Clean(r.Path) != r.Path || len(r.Path) > longest || strings.ContainsRune(r.Path, 0) {
		bad.add("path", "%.80q must be an absolute path of at most %d bytes, without . or .. or a trailing slash", r.Path, longest)
	}
	return bad.invalid("the path is not valid")
}

// NodePath describes what exists at a path on a node.
type NodePath struct {
	// Found is what existed before the request: "nothing", "empty" (a directory without data), "directory" (any other directory, including
	// an unreadable one), "file", or "unknown" (the node lacks permission to check).
	Found PathContent `json:"found"`
	// MissingDisk is the mount point of the disk that should hold the path, if nothing is mounted there. The path is not created then.
	MissingDisk string `json:"missing_disk,omitempty"`
}

// PathContent is the kind of entry found at a path on a node. See [NodePath].
type PathContent string

// The values of PathContent.
const (
	PathMissing   PathContent = "nothing"
	PathEmpty     PathContent = "empty"
	PathDirectory PathContent = "directory"
	PathFile      PathContent = "file"
	PathUnknown   PathContent = "unknown"
)
