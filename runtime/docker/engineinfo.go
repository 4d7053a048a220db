package docker

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/system"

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

var _ runtime.LimitDriver = (*Driver)(nil)

// DropsMemoryLimits implements runtime.LimitDriver.
func (d *Driver) DropsMemoryLimits() bool {
	conn := d.engine.Current()
	return conn != nil && !conn.System.MemoryLimit
}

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

var _ runtime.SELinuxDriver = (*Driver)(nil)

// UsesSELinux reports whether the engine confines containers with SELinux.
func (d *Driver) UsesSELinux() bool {
	conn := d.engine.Current()
	return conn != nil && slices.Contains(conn.System.SecurityOptions, "name=selinux")
}

var _ runtime.RemoteDriver = (*Driver)(nil)

// IsRemote reports whether the engine runs on another machine than the agent, as that of Docker Desktop does.
func (d *Driver) IsRemote() bool {
	conn := d.engine.Current()
	return conn != nil && !conn.OnThisMachine
}
