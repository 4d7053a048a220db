package fence

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// FuzzLease checks that a file is only the lease of the container whose name it has, and that it means
// the same when it is written again. It only reads: no container that an input names is looked for.
func FuzzLease(f *testing.F) {
	f.Add([]byte(`{"container":{"id":"one","v2":"/cgroups/one"},"until":90000000000,"boot":"b1"}`))
	f.Add([]byte(`{"container":{"id":"../one"},"until":-1}`))
	f.Add([]byte(`{"container":{"id":"one"},"until":1e30}`))
	f.Add([]byte(`4711`))
	folder := f.TempDir()
	path := filepath.Join(folder, "one")
	f.Fuzz(func(t *testing.T, b []byte) {
		testkit.Must(t, os.WriteFile(path, b, 0o600))
		l, ok := readLease(path)
		if some := anyLease(folder); some != ok || ok && l.Container.ID != "one" {
			t.Fatalf("read %+v, %v, and anyLease is %v; want a lease of container one for both, or for neither", l, ok, some)
		}
		if !ok {
			return
		}
		b, err := json.Marshal(l)
		testkit.Must(t, err)
		testkit.Must(t, os.WriteFile(path, b, 0o600))
		if got, ok := readLease(path); !ok || got != l {
			t.Errorf("written and read again: got %+v, %v, want %+v", got, ok, l)
		}
	})
}

// FuzzCgroupPath checks that the cgroup that is frozen or killed for a container is its own, and never
// one above that, which has other processes.
func FuzzCgroupPath(f *testing.F) {
	f.Add("/system.slice/docker-abc123.scope/init.scope", "abc123")
	f.Add("/docker/abc123", "abc123")
	f.Add("/user.slice", "abc123")
	f.Add("/docker/abc123", "")
	f.Fuzz(func(t *testing.T, path, id string) {
		got := groupOf(path, id)
		if got == "" || strings.Contains(id, "/") { // engines have no such IDs
			return
		}
		if id == "" || !strings.HasPrefix(path+"/", got+"/") || !strings.Contains(got[strings.LastIndexByte(got, '/')+1:], id) {
			t.Errorf("groupOf(%q, %q) = %q, want the start of the path, up to a directory with the ID", path, id, got)
		}
	})
}
