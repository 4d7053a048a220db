package docker

import (
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/image"
)

var _ runtime.DiskDriver = (*Driver)(nil)

// Dirs returns the engine's data-root and the directory with its images, see runtime.DiskDriver.
func (d *Driver) Dirs() []string {
	conn := d.engine.Current()
	if conn == nil || d.engine.Socket() == "" {
		return nil
	}
	return []string{conn.System.DockerRootDir, image.Dir(conn.System)}
}
