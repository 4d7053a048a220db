package docker_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// damage changes the file of a node's copy that has so many bytes, as a failing disk does: its time stays.
func (c *copied) damage(n *lab.Node, size int, change func(*os.File) error) {
	c.t.Helper()
	var found []string
	rig.Eventually(c.ctx, c.t, "the copy has the file", rig.EngineTime, func(context.Context) error {
		found = nil
		err := filepath.Walk(filepath.Dir(c.dir(n, "data")), func(path string, info fs.FileInfo, err error) error {
			if err == nil && info.Mode().IsRegular() && info.Size() == int64(size) {
				found = append(found, path)
			}
			return err
		})
		if err == nil && len(found) == 0 {
			err = fs.ErrNotExist
		}
		return err
	})
	for _, path := range found {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		must(c.t, err)
		info, err := f.Stat()
		must(c.t, errors.Join(err, change(f), f.Close()))
		must(c.t, os.Chtimes(path, time.Time{}, info.ModTime()))
	}
}

// TestDockerVerify damages one of two copies, which have their next turn in a day. It is repaired when a person asks for that, and
// before the task moves there. Damage that a node finds when it starts is an alert.
func TestDockerVerify(t *testing.T) {
	rig.Parallel(t)
	files := map[string]string{"zeroed": strings.Repeat("a", 300_001), "short": strings.Repeat("b", 200_003), "good": "rows"}
	c := startCopied(t, 3, lab.Config{}, 24*time.Hour, files)
	n1, n2, n3 := c.Nodes()[0], c.Nodes()[1], c.Nodes()[2]
	types := rig.Typist(c.ctx, t, c.Lab, n3)
	awaitOutput(c.ctx, t, c.Lab, n1, 2*rig.EngineTime, 2, `copy, \d+s old`, "volume", "ls")
	damage := func() {
		t.Helper()
		c.damage(n2, len(files["zeroed"]), func(f *os.File) error {
			_, err := f.WriteAt(make([]byte, 4096), 8192)
			return err
		})
		c.damage(n2, len(files["short"]), func(f *os.File) error { return f.Truncate(1000) })
	}
	types(0, "volume", "verify", "data")

	damage()
	found := types(0, "volume", "verify", "data")
	rig.Says(t, "the verification", found.Stderr+found.Stdout, "n2: checksums do not match for 2 files",
		"  short\n", "  zeroed\n", "n2    repaired", "n3    intact")
	rig.Says(t, "the events", rig.Typist(c.ctx, t, c.Lab, n2)(0, "events", "--since", "1h").Stdout, "volume.damaged")
	types(3, "volume", "verify", "data", "--node", n1.Name)

	must(t, c.Terminate(c.ctx, n3))
	rig.Says(t, "the verification without a node",
		rig.Typist(c.ctx, t, c.Lab, n1)(6, "volume", "verify", "data").Stdout, "n2    intact", "n3    unverified")
	c.damage(n3, len(files["short"]), func(f *os.File) error { return f.Truncate(1000) })
	rig.BringBack(c.ctx, t, c.Lab, n3)
	reader := rig.OnCall{T: t, Ctx: c.ctx, Lab: c.Lab, At: n1}
	reader.Follows(reader.Sees("copy_damaged/data", "on node n3"), "n3    repaired")
	reader.SeesNone("volume data")

	damage()
	types(0, "move", "db.0", n2.Name)
	c.has(n2, "data", files)
}
