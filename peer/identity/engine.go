package identity

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// engineFile is the name of the file with the id of the container engine. It stays when the node
// leaves its cluster, since the volumes of the engine stay too.
const engineFile = "engine"

// Engine returns the id that the container engine had when this node last ran, or "".
func (d *Dir) Engine(log logrus.FieldLogger) string {
	b, err := os.ReadFile(d.File(engineFile))
	id := strings.TrimSpace(string(b))
	if err == nil && !record.ValidEngine(id) {
		err = fmt.Errorf("invalid id %.80q", id)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.WithError(err).WithField("file", d.File(engineFile)).Warn("failed to read the stored id of the container engine; querying the engine")
	}
	if err != nil {
		return ""
	}
	return id
}

// SetEngine stores the id of the container engine.
func (d *Dir) SetEngine(id string) error {
	if err := atomicfile.Save(d.File(engineFile), []byte(id+"\n")); err != nil {
		return fmt.Errorf("cannot store the id of the container engine: %w", err)
	}
	return nil
}
