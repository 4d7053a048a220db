package docker

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/system"

	"github.com/exitae337/orchestergo/runtime/disk"
)

// With the containerd image store, images are in the root directory of containerd. That is inside the engine's data-root only
// if the engine has started containerd itself, and the engine does not tell it.

// The places of a containerd that the system starts.
const (
	systemSocket = "/run/containerd/containerd.sock"
	systemConfig = "/etc/containerd/config.toml"
	systemRoot   = "/var/lib/containerd"
)

// managedSocket is that of a containerd that the engine has started. Its configuration lies beside it.
const managedSocket = "/var/run/docker/containerd/containerd.sock"

var (
	snapshotsOption = regexp.MustCompile(`upperdir=(/[^,]*/io\.containerd\.snapshotter\.v1\.[^/,]+)/`)
	rootSetting     = regexp.MustCompile(`^\s*root\s*=\s*["']([^"']+)["']`)
)

// imageStore says where an engine keeps its images.
type imageStore struct {
	dataRoot    string
	snapshotter string // "" without the containerd image store
	socket      string // of containerd; "" if the engine does not say, as before Docker 27
}

func imageStoreOf(info system.Info) imageStore {
	s := imageStore{dataRoot: info.DockerRootDir}
	if slices.Contains(info.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"}) {
		s.snapshotter = info.Driver
	}
	if info.Containerd != nil {
		s.socket = info.Containerd.Address
	}
	return s
}

// dir returns a directory on the disk with the images. Mountinfo is the text of that file. Top is the root of the machine's
// files, in which the other paths are looked up.
func (s imageStore) dir(top, mountinfo string) string {
	if s.snapshotter == "" {
		return s.dataRoot
	}
	exists := func(path string) bool {
		_, err := os.Stat(filepath.Join(top, path))
		return path != "" && err == nil
	}
	socket := s.socket
	if socket == "" && !exists(systemSocket) {
		socket = managedSocket
	}
	config := systemConfig
	if beside := filepath.Join(filepath.Dir(socket), "containerd.toml"); socket != "" && exists(beside) {
		config = beside
	}
	root := configuredRoot(filepath.Join(top, config))
	for _, dir := range []string{s.mountedSnapshots(mountinfo), filepath.Join(root, "io.containerd.snapshotter.v1."+s.snapshotter), root} {
		if exists(dir) {
			return dir
		}
	}
	return s.dataRoot
}

// mountedSnapshots returns the directory with the layers of the engine's running containers, or "" if the mounts show none.
func (s imageStore) mountedSnapshots(mountinfo string) string {
	for line := range strings.Lines(mountinfo) {
		fields := strings.Fields(line)
		if len(fields) < 5 || !strings.HasPrefix(unescape.Replace(fields[4]), s.dataRoot+"/") {
			continue
		}
		if m := snapshotsOption.FindStringSubmatch(fields[len(fields)-1]); m != nil {
			return unescape.Replace(m[1])
		}
	}
	return ""
}

// configuredRoot returns the root directory that a configuration of containerd sets, or else the default.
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

// disk returns how many bytes the disk with the engine's images has free, and in all. Both are 0 if the engine may be on another
// machine.
func (d *Driver) disk(l *connection) (free, total uint64) {
	if d.socket() == "" {
		return 0, 0
	}
	room, _ := disk.RoomAt(l.images.dir("/", mounted())) // zero if it cannot be asked
	return uint64(room.Free), uint64(room.Size)
}
