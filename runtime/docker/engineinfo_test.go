package docker_test

import (
	"testing"

	"github.com/docker/docker/api/types/system"

	"github.com/exitae337/orchestergo/runtime/docker"
)

func TestIsSnap(t *testing.T) {
	for _, tt := range []struct {
		root, os string
		want     bool
	}{
		{"/var/snap/docker/common/var-lib-docker", "Ubuntu Core 22", true},
		{"/var/snap/docker/common/var-lib-docker", "Ubuntu 18.04 LTS", true},
		{"/mnt/docker", "Ubuntu Core 24", true},
		{"/var/lib/docker", "Ubuntu 24.04.1 LTS", false},
		{"/var/snapshots/docker", "Debian GNU/Linux 12 (bookworm)", false},
	} {
		if got := docker.IsSnap(system.Info{DockerRootDir: tt.root, OperatingSystem: tt.os}); got != tt.want {
			t.Errorf("%s on %s: got %t, want %t", tt.root, tt.os, got, tt.want)
		}
	}
}
