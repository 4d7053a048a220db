package peertest

import (
	"io"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// dataDirName is the name of the data directory in the root directory of a node.
const dataDirName = "orch"

// DataDirs returns a pattern for [filepath.Glob] that matches the data directories of all nodes.
func (c *Cluster) DataDirs() string { return filepath.Join(c.Dir, "*", dataDirName) }

// tempDir returns a directory that is removed after the test, even if the process panics, times out or is killed. It
// would take up memory until the next boot.
func tempDir(t *testing.T) string {
	t.Helper()
	list, err := removeAtExit()
	testkit.Must(t, err)
	dir := testkit.MemoryDir(t)
	_, err = io.WriteString(list, dir+"\x00")
	testkit.Must(t, err)
	return dir
}

// removeAtExit returns a pipe to a process that removes the paths in it once this process has ended: sort writes nothing
// before its input ends. There is only one, since a fork holds the locks of all open data directories for a moment.
var removeAtExit = sync.OnceValues(func() (io.Writer, error) {
	cmd := exec.Command("/bin/sh", "-c", "sort -z | xargs -0 rm -rf --")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that it outlives Ctrl-C
	list, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return list, cmd.Start()
})
