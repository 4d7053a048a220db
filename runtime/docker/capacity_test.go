package docker

import (
	"testing"
	"testing/fstest"

	"github.com/docker/docker/api/types/system"
)

func TestCgroupParent(t *testing.T) {
	for _, tt := range []struct{ driver, config, want string }{
		{"cgroupfs", `{}`, "/docker"},
		{"cgroupfs", `{"cgroup-parent": "/my-tasks"}`, "/my-tasks"},
		{"systemd", `{}`, "/system.slice"},
		{"systemd", `{"cgroup-parent": "a-b-c.slice"}`, "/a.slice/a-b.slice/a-b-c.slice"},
	} {
		root := fstest.MapFS{"etc/docker/daemon.json": {Data: []byte(tt.config)}}
		if got := cgroupParent(root, system.Info{CgroupDriver: tt.driver}); got != tt.want {
			t.Errorf("%s with %s: got %s, want %s", tt.driver, tt.config, got, tt.want)
		}
	}
}
