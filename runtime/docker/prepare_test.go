package docker_test

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/util/mountinfo"
)

// Prepare pulls an image only if it is missing, or if the job says to pull it always.
func TestPrepare(t *testing.T) {
	for _, tt := range []struct {
		name, pull string
		here       bool
		answer     string // of the registry
		pulled     bool
		fails      string
	}{
		{"here", "missing", true, `{}`, false, ""},
		{"missing", "missing", false, `{"status":"done"}`, true, ""},
		{"wanted anew", "always", true, `{"status":"done"}`, true, ""},
		{"not to be had", "missing", false, `{"error":"manifest unknown"}`, true, "image ghcr.io/a/b:v1: manifest unknown"},
		{"never to be pulled", "never", false, `{}`, false, "the pull policy is never"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t)
			status, body := http.StatusNotFound, `{"message":"No such image: ghcr.io/a/b:v1"}`
			if tt.here {
				status, body = http.StatusOK, `{"Id":"sha256:1"}`
			}
			f.handle("GET /images/ghcr.io/a/b:v1/json", status, body)
			f.handle("POST /images/create", http.StatusOK, tt.answer)
			spec := f.spec()
			spec.Pull = tt.pull
			err := f.driver(t).Prepare(t.Context(), spec, nil)
			if !says(err, tt.fails) {
				t.Errorf("Prepare: %v, want %q", err, tt.fails)
			}
			if got := f.saw("1.41 POST /images/create"); got != tt.pulled {
				t.Errorf("it was pulled: %v, want %v", got, tt.pulled)
			}
		})
	}
}

const mounts = `22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw
30 22 0:26 / /proc rw - proc proc rw
40 22 0:40 / /srv rw - ext4 /dev/vdb rw
41 40 0:41 / /srv/shared\040data rw shared:9 master:1 - nfs4 nas:/x rw
42 22 0:42 / /mnt rw - ext4 /dev/vdc rw
43 42 0:43 / /mnt rw - fuse.sshfs host:/y rw
`

func TestFileSystemOfAPath(t *testing.T) {
	for path, want := range map[string]string{
		"/d/pg": "ext4", "/srv": "ext4", "/srv/pg": "ext4", "/srv/shared data": "nfs4", "/srv/shared data/pg": "nfs4",
		"/srv/shared data2": "ext4",
		"/mnt/a":            "fuse.sshfs", "/process": "ext4", "/proc/1": "proc",
	} {
		if got := mountinfo.Parse(mounts).Find(path).Type; got != want {
			t.Errorf("%s is on %q, want %q", path, got, want)
		}
		if got, want := docker.NotLocal(want), want != "ext4"; got != want {
			t.Errorf("data at %s is elsewhere too: %v, want %v", path, got, want)
		}
	}
}

func TestLocal(t *testing.T) {
	d := newFake(t).driver(t)
	dir := t.TempDir()
	l := listenUnix(t)
	for path, want := range map[string]bool{dir: true, filepath.Join(dir, "absent"): true, l.Addr().String(): false} {
		if got := d.Local(t.Context(), path); got != want {
			t.Errorf("Local(%s) is %v, want %v", path, got, want)
		}
	}
	link := filepath.Join(dir, "link")
	testkit.Must(t, os.Symlink(l.Addr().String(), link))
	if d.Local(t.Context(), link) {
		t.Error("a link to a socket counts as data")
	}
}
