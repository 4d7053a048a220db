package systemdtest

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
)

func TestMachine(t *testing.T) {
	n := New(t)
	var m *Machine
	t.Run("running", func(t *testing.T) {
		m = n.Boot(t, "first")[0]
		testkit.Must(t, tinyimage.Import(t.Context(), m.DockerHost(), "tiny", dockertest.Program(t)))
		for _, c := range []struct{ line, want string }{
			{"ssh root@first cat /proc/1/comm", "systemd"},
			{"ssh root@first systemctl is-system-running --wait", "running"},
			{"ssh root@first systemd-run --quiet --wait --pipe hostname", "first"},
			{"ssh admin@first sudo -n id -u 2>&1", "0"},
			{"ssh guest@first sudo -n true || echo refused", "refused"},
			{"ssh root@first docker run --rm --memory 64m tiny exit 7; echo $?", "7"},
			{"ssh root@first 'touch /usr/systemdtest /etc/systemdtest; find /dev -type b'", ""},
			{"ssh root@first 'test -w /proc/sys/vm/swappiness || test -w /sys/kernel/mm || echo read-only'", "read-only"},
			{"ssh root@first setpriv --dump | grep -c sys_time || true", "0"},
		} {
			if got := n.Laptop.Must(t, c.line); got != c.want {
				t.Errorf("%s: got %q, want %q", c.line, got, c.want)
			}
		}
	})
	if m == nil {
		return
	}
	for _, path := range []string{"/usr/systemdtest", "/etc/systemdtest", m.cgroup, fmt.Sprintf("/proc/%d/ns/mnt", m.pid)} {
		if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s on the host: got %v, want that it does not exist", path, err)
		}
	}
}
