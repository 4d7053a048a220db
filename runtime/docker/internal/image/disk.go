package image

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/system"

	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/util/disk"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// With the containerd image store, images are in the root directory of containerd. That is inside the engine's data-root only
// if the engine has started containerd itself, and the engine does not tell it.

// The paths of a containerd that the system starts, and not the engine.
const (
	systemSocket = "/run/containerd/containerd.sock"
	systemConfig = "/etc/containerd/config.toml"
	systemRoot   = "/var/lib/containerd"
)

// managedSocket is the socket of a containerd that the engine has started. That containerd's configuration file is in the same
// directory.
const managedSocket = "/var/run/docker/containerd/containerd.sock"

var (
	snapshotsOption = regexp.MustCompile(`upperdir=(/[^,]*/io\.containerd\.snapshotter\.v1\.[^/,]+)/`)
	rootSetting     = regexp.MustCompile(`^\s*root\s*=\s*["']([^"']+)["']`)
)

// location says where an engine keeps its images.
type location struct {
	dataRoot    string // the engine's data-root
	snapshotter string // the name of containerd's snapshotter; "" without the containerd image store
	socket      string // containerd's socket; "" if the engine does not say, as before Docker 27
}

func locationOf(info system.Info) location {
	loc := location{dataRoot: info.DockerRootDir}
	if slices.Contains(info.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"}) {
		loc.snapshotter = info.Driver
	}
	if info.Containerd != nil {
		loc.socket = info.Containerd.Address
	}
	return loc
}

// dir returns a directory on the disk that has the engine's images. top is the root
// directory below which all paths are looked up, which is "/" except in tests.
func (loc location) dir(top string, mounts mountinfo.Table) string {
	if loc.snapshotter == "" {
		return loc.dataRoot
	}
	exists := func(path string) bool {
		_, err := os.Stat(filepath.Join(top, path))
		return path != "" && err == nil
	}
	socket := loc.socket
	if socket == "" && !exists(systemSocket) {
		socket = managedSocket
	}
	config := systemConfig
	if beside := filepath.Join(filepath.Dir(socket), "containerd.toml"); socket != "" && exists(beside) {
		config = beside
	}
	root := configuredRoot(filepath.Join(top, config))
	for _, dir := range []string{loc.mountedSnapshots(mounts), filepath.Join(root, "io.containerd.snapshotter.v1."+loc.snapshotter), root} {
		if exists(dir) {
			return dir
		}
	}
	return loc.dataRoot
}

// mountedSnapshots returns the directory with the layers of the engine's running containers, or "" if the mounts show none.
func (loc location) mountedSnapshots(mounts mountinfo.Table) string {
	for _, mount := range mounts {
		if !strings.HasPrefix(mount.Point, loc.dataRoot+"/") {
			continue
		}
		if m := snapshotsOption.FindStringSubmatch(mount.Options); m != nil {
			return m[1]
		}
	}
	return ""
}

// configuredRoot returns the root directory that containerd's configuration file at the path config sets, or else containerd's default.
func configuredRoot(config string) string {
	text, _ := os.ReadFile(config) // containerd does without it too
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(strings.TrimSpace(line), "[") { // plugins have settings of the same name
			break
		}
		if m := rootSetting.FindStringSubmatch(line); m != nil {
			return m[1]
		}
	}
	return systemRoot
}

// Dir returns a directory on the disk that has the images of an engine on this machine.
func Dir(info system.Info) string {
	mounts, _ := mountinfo.Read() // without a table the configuration decides
	return locationOf(info).dir("/", mounts)
}

// disk returns the free and the total bytes of the disk with the engine's images. Both are 0 if they are not known, as when the engine
// may be on another machine.
func (s *Store) disk(conn *engine.Conn) (free, total uint64) {
	if s.engine.Socket() == "" {
		return 0, 0
	}
	room, _ := disk.RoomAt(Dir(conn.System)) // zero if it cannot be asked
	return uint64(room.Free), uint64(room.Size)
}
