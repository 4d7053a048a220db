package world_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/world"
)

func TestDiskLacks(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for name, tt := range map[string]struct {
		disk      world.Disk
		was, want world.Shortage
	}{
		"not known":                {world.Disk{}, "", ""},
		"large, with little room":  {world.Disk{Free: 40 * mib, Size: 100 * gib}, "", ""},
		"large and full":           {world.Disk{Free: 20 * mib, Size: 100 * gib}, "", world.NoBytes},
		"a little room again":      {world.Disk{Free: 40 * mib, Size: 100 * gib}, world.NoBytes, world.NoBytes},
		"enough room again":        {world.Disk{Free: 70 * mib, Size: 100 * gib}, world.NoBytes, ""},
		"small, and half empty":    {world.Disk{Free: 8 * mib, Size: 16 * mib}, "", ""},
		"without inodes":           {world.Disk{Free: gib, Size: 2 * gib, FreeInodes: 3, Inodes: 100_000}, "", world.NoInodes},
		"the last of a few inodes": {world.Disk{Free: gib, Size: 2 * gib, Inodes: 20}, "", world.NoInodes},
		"a quota is used up":       {world.Disk{Free: gib, Size: 2 * gib, TableWriteFailed: true}, "", world.TableUnwritable},
	} {
		if got := tt.disk.Shortage(tt.was); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestDiskTag(t *testing.T) {
	tag := world.EncodeDisk(world.Disk{Free: 1000 << 20, Size: 2 << 30}, world.NoInodes)
	if free, size, s := world.DecodeDisk(tag); free != api.Bytes(992<<20) || size != api.Bytes(2<<30) || s != world.NoInodes {
		t.Errorf("%q: got %s of %s, %q; want 992MiB of 2GiB, %q", tag, free, size, s, world.NoInodes)
	}
	for _, bad := range []string{"", "1", "-1/x/", "99999999999999999/99999999999999999999/"} {
		if free, size, s := world.DecodeDisk(bad); free != 0 || size != 0 || s != "" {
			t.Errorf("%q: got %s of %s, %q; want nothing", bad, free, size, s)
		}
	}
}

func FuzzDiskTag(f *testing.F) {
	for _, tag := range []string{"", "12/100/b", "-1/9223372036854775807/", "1/2"} {
		f.Add(tag)
	}
	f.Fuzz(func(t *testing.T, tag string) {
		if free, size, _ := world.DecodeDisk(tag); free < 0 || size < 0 {
			t.Errorf("%q: got %d of %d bytes free, want no negative number", tag, free, size)
		}
	})
}
