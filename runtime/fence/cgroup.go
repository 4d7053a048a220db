package fence

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// Container says how to freeze or kill a container: through the first of V2, V1 and Engine that is not "".
type Container struct {
	ID     string `json:"id"`
	V2     string `json:"v2,omitempty"`     // the directory of its cgroup of version 2
	V1     string `json:"v1,omitempty"`     // the directory of its cgroup in the freezer hierarchy of version 1
	Engine string `json:"engine,omitempty"` // the Unix socket of its engine
}

// Find returns the Container with that ID, whose main process is pid and whose engine has the Unix socket engine. It sets the cgroups
// only if this process may freeze them.
func Find(id string, pid int, engine string) Container {
	c := Container{ID: id, Engine: engine}
	mounts := cgroupMounts()
	groups := cgroupsOf(pid)
	if at := groupOf(groups[mountinfo.Cgroup2], id); at != "" {
		c.V2 = writable(filepath.Join(mounts[mountinfo.Cgroup2], at), "cgroup.freeze")
	}
	if at := groupOf(groups["freezer"], id); at != "" {
		c.V1 = writable(filepath.Join(mounts["freezer"], at), "freezer.state")
	}
	return c
}

// cgroupsOf returns the cgroup paths of a process by hierarchy, with mountinfo.Cgroup2 for version 2. The map is empty
// if this process does not see the other one.
func cgroupsOf(pid int) map[string]string {
	out := map[string]string{}
	p, err := procfs.NewProc(pid)
	if err != nil {
		return out
	}

	groups, _ := p.Cgroups() // the process may have just exited
	for _, group := range groups {
		out[strings.Join(group.Controllers, ",")] = group.Path
	}
	return out
}

// groupOf cuts a cgroup path after the element that contains a container's ID, since the container's processes can be in groups below
// its own. It returns "" if the path does not contain the ID.
func groupOf(path, id string) string {
	at := strings.Index(path, id)
	if at < 0 || id == "" {
		return "" // it would be a group with other processes
	}
	if end := strings.IndexByte(path[at:], '/'); end >= 0 {
		return path[:at+end]
	}
	return path
}

// writable returns dir if this process may write to that file in it, and otherwise "". In a container, cgroups can often only be read.
func writable(dir, file string) string {
	if unix.Access(filepath.Join(dir, file), unix.W_OK) != nil || !filepath.IsAbs(dir) {
		return ""
	}
	return dir
}

// cgroupMounts returns where the cgroup hierarchies are mounted.
func cgroupMounts() map[string]string {
	mounts, _ := mountinfo.Read() // without a table there are none
	return mounts.Cgroups()
}

// stop asks the kernel or the engine to freeze the container. The kernel may not have done so yet when it returns; see stopped.
func (c Container) stop() error {
	switch {
	case c.V2 != "":
		return write(c.V2, "cgroup.freeze", "1")
	case c.V1 != "":
		return write(c.V1, "freezer.state", "FROZEN")
	}
	return c.post("pause")
}

// resume thaws the container. It is no error if the container has ended or is not frozen.
func (c Container) resume() error {
	switch {
	case c.V2 != "":
		return write(c.V2, "cgroup.freeze", "0")
	case c.V1 != "":
		return write(c.V1, "freezer.state", "THAWED")
	}
	if c.Engine == "" {
		return nil // it cannot have been frozen
	}
	return c.post("unpause")
}

// stopped reports whether all processes of the container are frozen, after stop has asked for that.
func (c Container) stopped() (bool, error) {
	dir := c.V2
	file := "cgroup.events"
	want := "frozen 1"
	if dir == "" {
		dir = c.V1
		file = "freezer.state"
		want = "FROZEN"
	}
	if dir == "" {
		return true, nil // the engine has waited
	}
	b, err := os.ReadFile(filepath.Join(dir, file))
	return strings.Contains(string(b), want), err
}

func write(dir, file, value string) error {
	err := os.WriteFile(filepath.Join(dir, file), []byte(value), 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENODEV) {
		return nil // the container has ended
	}
	return err
}

// kill ends all processes of a container. If only its engine can do that, the error may be errConflict.
func (c Container) kill() error {
	dir := cmp.Or(c.V2, c.V1)
	if dir == "" {
		return c.ask("kill")
	}
	for end := time.Now().Add(5 * time.Second); ; {
		pids, err := pidsBelow(dir)
		if err != nil || len(pids) == 0 {
			return err
		}
		if time.Now().After(end) {
			return fmt.Errorf("%d processes did not exit", len(pids))
		}
		for _, pid := range pids {
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
				return err
			}
		}
		if err := c.resume(); err != nil { // a frozen process of version 1 does not end
			return err
		}
		<-time.After(10 * time.Millisecond)
	}
}

// inReach reports whether the container may still have processes that kill could end: its cgroup is not empty or, if it has none, its
// engine is still there.
func (c Container) inReach() bool {
	if dir := cmp.Or(c.V2, c.V1); dir != "" {
		pids, err := pidsBelow(dir)
		return err != nil || len(pids) > 0
	}
	conn, err := net.DialTimeout("unix", c.Engine, time.Second)
	if err == nil {
		conn.Close()
	}
	return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ECONNREFUSED)
}

// pidsBelow lists the processes of a cgroup, and of those below it. There are none if the cgroup has gone.
func pidsBelow(dir string) (out []int, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		b, err := os.ReadFile(filepath.Join(path, "cgroup.procs"))
		for word := range strings.FieldsSeq(string(b)) {
			if pid, err := strconv.Atoi(word); err == nil && pid > 1 {
				out = append(out, pid)
			}
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENODEV) {
		return nil, nil
	}
	return out, err
}
