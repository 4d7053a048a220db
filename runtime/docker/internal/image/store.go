// Package image manages the images of one Docker engine for a node. It pulls them, asks registries for their digests, saves and
// loads them for transfers between nodes, and removes those that the agent has brought and that no job needs any more.
//
// Docker's own package of the same name is imported as imagetypes.
package image

import (
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/docker/internal/registry"
)

// searchTime is how long the engine may take to list all its images and to inspect them.
const searchTime = time.Minute

// Store is the images of one engine. It is safe for concurrent use, and needs no closing.
type Store struct {
	engine      *engine.Engine
	credentials *registry.Credentials
	log         logrus.FieldLogger

	list  cachedList   // the names of the engine's images, for Has
	cache contentCache // the contents of the engine's images
	notes notebook     // which images this agent has brought to the engine
}

// NewStore returns the Store of an engine. It notes the images that it pulls or loads in the file at notesPath. If notesPath is "",
// Tidy and RemoveFiles remove nothing.
func NewStore(e *engine.Engine, credentials *registry.Credentials, notesPath string, log logrus.FieldLogger) *Store {
	return &Store{engine: e, credentials: credentials, log: log, notes: notebook{path: notesPath}}
}
