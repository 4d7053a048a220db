package image

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/docker/docker/api/types/system"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

func TestImageDir(t *testing.T) {
	const (
		snapshots = "/io.containerd.snapshotter.v1.overlayfs"
		shared    = "/run/containerd/containerd.sock"
		managed   = "/var/run/docker/containerd/containerd.sock"
	)
	mount := func(at, root string) string {
		return "90 30 0:50 / " + at + "/rootfs/overlayfs/c0ffee rw - overlay overlay rw,lowerdir=" + root + snapshots +
			"/snapshots/1/fs,upperdir=" + root + snapshots + "/snapshots/2/fs\n"
	}
	own := map[string]string{"/var/run/docker/containerd/containerd.toml": "root = '/big/docker/containerd/daemon'\n"}
	for name, tt := range map[string]struct {
		classic        bool
		socket, mounts string
		files          map[string]string
		want           string
	}{
		"the classic store":       {classic: true, socket: shared, want: "/big/docker"},
		"the system's containerd": {socket: shared, want: "/var/lib/containerd" + snapshots},
		"one with another root": {
			socket: shared, files: map[string]string{"/etc/containerd/config.toml": "version = 2\nroot = \"/ssd/containerd\"\n"},
			want: "/ssd/containerd" + snapshots,
		},
		"the root of a plugin": {
			socket: shared,
			files:  map[string]string{"/etc/containerd/config.toml": "#root = \"/ssd/containerd\"\n[plugins.x]\n root = \"/ssd/containerd\"\n"},
			want:   "/var/lib/containerd" + snapshots,
		},
		"a root that is not there": {
			socket: shared, files: map[string]string{"/etc/containerd/config.toml": "root = \"/gone\"\n"}, want: "/big/docker",
		},
		"one that the engine started":    {socket: managed, files: own, want: "/big/docker/containerd/daemon" + snapshots},
		"an older engine with its own":   {files: own, want: "/big/docker/containerd/daemon" + snapshots},
		"an older one with the system's": {files: map[string]string{shared: ""}, want: "/var/lib/containerd" + snapshots},
		"a container shows the root": {socket: shared,
			mounts: mount("/big/docker", "/ssd/containerd"), want: "/ssd/containerd" + snapshots},
		"a container of another engine": {
			socket: shared, mounts: mount("/big/docker2", "/ssd/containerd"), want: "/var/lib/containerd" + snapshots,
		},
	} {
		top := t.TempDir()
		for _, root := range []string{"/var/lib/containerd", "/ssd/containerd", "/big/docker/containerd/daemon"} {
			testkit.Must(t, os.MkdirAll(top+root+snapshots, 0o700))
		}
		for path, text := range tt.files {
			testkit.Must(t, os.MkdirAll(filepath.Dir(top+path), 0o700))
			testkit.Write(t, top+path, text)
		}
		info := system.Info{DockerRootDir: "/big/docker", Driver: "overlayfs"}
		if !tt.classic {
			info.DriverStatus = [][2]string{{"driver-type", "io.containerd.snapshotter.v1"}}
		}
		if tt.socket != "" {
			info.Containerd = &system.ContainerdInfo{Address: tt.socket}
		}
		if got := locationOf(info).dir(top, mountinfo.Parse(tt.mounts)); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
