package policy_test

import (
	"testing"

	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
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
