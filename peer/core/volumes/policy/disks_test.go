package policy_test

import (
	"testing"
	"time"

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
	now := time.Unix(1e9, 0)
	old := policy.DiskUse{ID: "old"}
	replaced := policy.DiskUse{ID: "new", Replaced: "old", ReplacedAt: now}

	for name, tt := range map[string]struct {
		before policy.DiskUse
		found  runtime.DirState
		want   policy.DiskUse
	}{
		"first start":       {policy.DiskUse{}, runtime.DirState{Disk: "old", Empty: true}, old},
		"emptied":           {old, runtime.DirState{Disk: "old", Empty: true}, old},
		"unknown disk":      {old, runtime.DirState{Empty: true}, old},
		"copied":            {old, runtime.DirState{Disk: "new"}, policy.DiskUse{ID: "new"}},
		"blank disk":        {old, runtime.DirState{Disk: "new", Empty: true}, replaced},
		"restart on it":     {replaced, runtime.DirState{Disk: "new"}, replaced},
		"old disk has come": {replaced, runtime.DirState{Disk: "old", Empty: true}, old},
	} {
		if got := tt.before.After(tt.found, now); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
