package docker

import (
	"strings"

	"github.com/docker/docker/api/types/system"

	"github.com/exitae337/orchestergo/runtime"
)

var _ runtime.SnapDriver = (*Driver)(nil)

// isSnap reports whether an engine was installed from snap. Such an engine names the base of its snap as its system, also if its
// data were moved.
func isSnap(info system.Info) bool {
	return strings.HasPrefix(info.DockerRootDir, "/var/snap/") || strings.HasPrefix(info.OperatingSystem, "Ubuntu Core")
}

// FromSnap implements runtime.SnapDriver.
func (d *Driver) FromSnap() bool {
	conn := d.engine.Current()
	return conn != nil && isSnap(conn.System)
}
