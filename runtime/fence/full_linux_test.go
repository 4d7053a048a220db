package fence

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// A lease is renewed, and a new process takes over, although no file can be made.
func TestLeasesOnFullDisk(t *testing.T) {
	for name, limit := range map[string]string{"no blocks": "size=16k", "no inodes": "nr_inodes=8"} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, limit); err != nil {
				t.Skipf("nothing can be mounted: %v", err)
			}
			t.Cleanup(func() { testkit.Must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
			w, all := New(dir), []Container{{ID: "db"}}
			testkit.Must(t, w.writeLeases(all, time.Now().Add(time.Minute)))
			testkit.Write(t, filepath.Join(dir, lastFile), "123456789012")
			var err error
			for file := "x"; err == nil; file += "x" {
				err = os.WriteFile(filepath.Join(dir, file), []byte("x"), 0o600)
			}
			if !disk.IsFull(err) {
				t.Fatalf("filling the disk: %v", err)
			}

			before, _ := readLease(filepath.Join(dir, "db"))
			testkit.Must(t, w.writeLeases(all, time.Now().Add(2*time.Hour)))
			if l, ok := readLease(filepath.Join(dir, "db")); !ok || l.Until < before.Until+time.Hour {
				t.Errorf("the lease ends at %s (read: %t), want about two hours after %s", l.Until, ok, before.Until)
			}
			if err := markLast(dir); err != nil || !isLast(dir) {
				t.Errorf("this process is not the last one: %v", err)
			}
		})
	}
}
