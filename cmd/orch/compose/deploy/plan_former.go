package deploy

// This file checks the data of new services against the volumes of former projects.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

// checkRenamedLeftover fails if a local directory is what a move has left on this host. The cluster
// knows it only by its former path, but the move's metadata file was renamed along with the project.
func (dc *dataChecker) checkRenamedLeftover(ctx context.Context, c console.Client, service, dir string) error {
	if !hasSibling(dir, string(paths.LineageFile)) {
		return nil
	}
	records, err := readVolumes(ctx, c)
	if err != nil {
		return fmt.Errorf("cannot list volumes: %w", err)
	}

	for _, left := range records {
		if left.Used || left.Node != dc.site.host.ID || filepath.Base(left.Directory) != filepath.Base(dir) {
			continue
		}

		_, err := os.Stat(left.Directory)
		current := slices.IndexFunc(records, func(volume api.VolumeCopy) bool { return volume.Name == left.Name && volume.Used })
		if errors.Is(err, os.ErrNotExist) && current >= 0 {
			text := fmt.Sprintf("%s would start with outdated files in %s: the data has moved to %s on node %s",
				service, dir, left.Directory, records[current].NodeName)
			return preview.OtherData(text, previousPathHint)
		}
	}
	return nil
}

// hasSibling reports whether orch keeps the named file or directory beside a volume's host directory.
func hasSibling(dir, name string) bool {
	parent := paths.Parent{Data: filepath.Base(dir)}
	_, err := os.Lstat(filepath.Join(filepath.Dir(dir), parent.Sibling(name)))
	return err == nil
}
