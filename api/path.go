package api

import (
	"context"
	"path"
	"strings"
)

// A PathPreparer looks at the paths of nodes that jobs are to mount, for clients on other machines. The [Service] of a node and that of
// package rest are PathPreparers.
type PathPreparer interface {
	// PreparePath says what a node has at a path, and makes a directory there if that is asked for and there is nothing. It fails with
	// Forbidden unless the node and the token allow a job to mount the path, and with NotSupported for a node of an earlier release.
	PreparePath(ctx context.Context, r PathRequest) (NodePath, error)
}

// PathRequest names a path of a node.
type PathRequest struct {
	Node   string `json:"node,omitempty"` // id, short id or name; empty for the node that answers
	Path   string `json:"path"`
	Create bool   `json:"create,omitempty"` // make a missing directory, with those above it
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

// NodePath says what a node has at a path.
type NodePath struct {
	// Found is what was there before the request: "nothing", "empty" for a directory without data, "directory" for any other, also
	// one that the node may not read, "file", or "unknown" if the node may not look.
	Found PathContent `json:"found"`
}

// PathContent is what a node has at a path, see [NodePath].
type PathContent string

// What a node can have at a path.
const (
	PathMissing   PathContent = "nothing"
	PathEmpty     PathContent = "empty"
	PathDirectory PathContent = "directory"
	PathFile      PathContent = "file"
	PathUnknown   PathContent = "unknown"
)
