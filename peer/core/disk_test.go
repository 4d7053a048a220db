package core

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestDiskLacks(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for name, tt := range map[string]struct {
		disk      Disk
		was, want shortage
	}{
		"not known":                {Disk{}, "", ""},
		"large, with little room":  {Disk{Free: 40 * mib, Size: 100 * gib}, "", ""},
		"large and full":           {Disk{Free: 20 * mib, Size: 100 * gib}, "", noBytes},
		"a little room again":      {Disk{Free: 40 * mib, Size: 100 * gib}, noBytes, noBytes},
		"enough room again":        {Disk{Free: 70 * mib, Size: 100 * gib}, noBytes, ""},
		"small, and half empty":    {Disk{Free: 8 * mib, Size: 16 * mib}, "", ""},
		"without inodes":           {Disk{Free: gib, Size: 2 * gib, FreeInodes: 3, Inodes: 100_000}, "", noInodes},
		"the last of a few inodes": {Disk{Free: gib, Size: 2 * gib, Inodes: 20}, "", noInodes},
		"a quota is used up":       {Disk{Free: gib, Size: 2 * gib, Unwritten: true}, "", unwritten},
	} {
		if got := tt.disk.lacks(tt.was); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestDiskTag(t *testing.T) {
	tag := encodeDisk(Disk{Free: 1000 << 20, Size: 2 << 30}, noInodes)
	if free, size, s := decodeDisk(tag); free != api.Bytes(992<<20) || size != api.Bytes(2<<30) || s != noInodes {
		t.Errorf("%q: got %s of %s, %q; want 992MiB of 2GiB, %q", tag, free, size, s, noInodes)
	}
	for _, bad := range []string{"", "1", "-1/x/", "99999999999999999/99999999999999999999/"} {
		if free, size, s := decodeDisk(bad); free != 0 || size != 0 || s != "" {
			t.Errorf("%q: got %s of %s, %q; want nothing", bad, free, size, s)
		}
	}
}

func FuzzDiskTag(f *testing.F) {
	for _, tag := range []string{"", "12/100/b", "-1/9223372036854775807/", "1/2"} {
		f.Add(tag)
	}
	f.Fuzz(func(t *testing.T, tag string) {
		if free, size, _ := decodeDisk(tag); free < 0 || size < 0 {
			t.Errorf("%q: got %d of %d bytes free, want no negative number", tag, free, size)
		}
	})
}
