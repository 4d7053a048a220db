package fence

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// leaveUnit moves this process out of the agent's systemd service, if it is in one. systemctl kill signals all processes in the
// cgroup of a unit, whatever its KillMode is, and no process can catch SIGKILL. The process goes to the root cgroup, which belongs
// to no unit. The root of a container takes no processes, and there it goes to init.scope. An agent that is not root can do neither.
func leaveUnit() {
	mounts := cgroupMounts()
	for hierarchy, path := range cgroupsOf(os.Getpid()) {
		root := mounts[hierarchy]
		ofSystemd := hierarchy == mountinfo.Cgroup2 || hierarchy == "name=systemd"
		if root == "" || !ofSystemd || !strings.HasSuffix(path, ".service") {
			continue
		}
		for _, dir := range []string{root, filepath.Join(root, "init.scope")} {
			if write(dir, "cgroup.procs", strconv.Itoa(os.Getpid())) == nil {
				break
			}
		}
	}
}
