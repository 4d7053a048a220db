package policy_test

import (
	"testing"

	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
)

func TestDiskOfPath(t *testing.T) {
	disks := policy.Disks{}.With("/mnt/a/db", "/mnt/a").With("/mnt/a/b/db", "/mnt/a/b").
		With("/srv/link", "/mnt/a").With("/mnt/a/out", "/").With("/srv/plain", "/")

	for _, tt := range []struct {
		disks      policy.Disks
		path, want string
	}{
		{disks, "/mnt/a", "/mnt/a"},
		{disks, "/mnt/a/new", "/mnt/a"},
		{disks, "/mnt/ab", ""},
		{disks, "/mnt", ""},
		{disks, "", ""},
		{disks, "/mnt/a/b/new", "/mnt/a/b"},
		{disks, "/srv/link/new", "/mnt/a"},
		{disks, "/mnt/a/out", ""},
		{disks, "/srv/plain", ""},
		{disks.With("/srv/link", "/"), "/srv/link", ""},
		{disks.Without("/mnt/a"), "/srv/link", ""},
		{disks.Without("/mnt/a/b"), "/mnt/a/b", "/mnt/a"},
	} {
		if got := tt.disks.Of(tt.path); got != tt.want {
			t.Errorf("%v: got the disk %q for %q, want %q", tt.disks, got, tt.path, tt.want)
		}
	}
}

func TestNestedDisk(t *testing.T) {
	for path, want := range map[string]bool{"/mnt/data": true, "/mnt/data/db": true, "/mnt": false, "/mnt/database": false} {
		if got := policy.IsOnNestedDisk(path, "/mnt", "/", "/mnt", "/mnt/data"); got != want {
			t.Errorf("%s: got %t, want %t", path, got, want)
		}
	}
}

func TestDiskUse(t *testing.T) {
	for name, tt := range map[string]struct {
		before string
		found  runtime.DirState
		want   bool
	}{
		"first start":  {"", runtime.DirState{Disk: "old", Empty: true}, false},
		"emptied":      {"old", runtime.DirState{Disk: "old", Empty: true}, false},
		"unknown disk": {"old", runtime.DirState{Empty: true}, false},
		"copied":       {"old", runtime.DirState{Disk: "new"}, false},
		"blank disk":   {"old", runtime.DirState{Disk: "new", Empty: true}, true},
	} {
		if got := (policy.DiskUse{ID: tt.before}).IsReplacedBy(tt.found); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
