package docker_test

import (
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker"
)

func TestMountPoints(t *testing.T) {
	d, err := docker.New(docker.Config{})
	testkit.Must(t, err)
	dir := t.TempDir()
	at := d.MountPoint(t.Context(), filepath.Join(dir, "not", "there"))
	if !filepath.IsAbs(at) || !d.IsMounted(at) || d.IsMounted(dir) {
		t.Errorf("%s is on the file system at %q, which is mounted: %v; mounted at the directory itself: %v",
			dir, at, d.IsMounted(at), d.IsMounted(dir))
	}
}
