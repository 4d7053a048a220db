package docker

import (
	"strings"

	"github.com/docker/docker/api/types/system"

	"github.com/exitae337/orchestergo/runtime"
)

var _ runtime.SnapDriver = (*Driver)(nil)

// isSnap reports whether an engine was installed from snap, the package format of Ubuntu. Such an engine names Ubuntu Core as its
// operating system, also if its data were moved out of /var/snap.
func isSnap(info system.Info) bool {
	return strings.HasPrefix(info.DockerRootDir, "/var/snap/") || strings.HasPrefix(info.OperatingSystem, "Ubuntu Core")
}

// FromSnap reports whether the engine was installed from snap. It returns false until the engine has answered once.
func (d *Driver) FromSnap() bool {
	conn := d.engine.Current()
	return conn != nil && isSnap(conn.System)
}
