package docker

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/exitae337/orchestergo/runtime"
)

var _ runtime.LogRotator = (*Driver)(nil)

// HasRotatedLog implements [runtime.LogRotator]. The engine does not report rotations, so this works only if the agent can see the files of
// the json-file driver. The first of them is created before the container starts, and rotation only renames it until it is deleted.
func (d *Driver) HasRotatedLog(ctx context.Context, id string) bool {
	in, c, err := d.inspect(ctx, id)
	if err != nil || in.LogPath == "" {
		return false
	}

	// A compressed file is younger than its lines, so it proves nothing.
	rotated, _ := filepath.Glob(in.LogPath + ".[0-9]*") // the pattern is valid
	mayBeFirst := func(path string) bool { return filepath.Ext(path) == ".gz" || !birthTime(path).After(c.StartedAt) }
	return len(rotated) > 0 && !slices.ContainsFunc(rotated, mayBeFirst)
}
