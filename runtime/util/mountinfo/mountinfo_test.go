package mountinfo

import (
	"maps"
	"slices"
	"testing"
)

func TestParse(t *testing.T) {
	got := Parse(`22 1 8:1 / / rw shared:1 master:2 - ext4 /dev/sda1 rw
an odd line
23 22 8:2 /a\011b /c\040-\040d\012\134040 rw - overlay overlay rw,upperdir=/e\040f
24 22 0:3 / /no-source rw - tmpfs  rw,size=4k
25 22 0:4 / /short
`)
	want := Table{
		{"/", "/", "ext4", "rw"},
		{"/a\tb", "/c - d\n\\040", "overlay", "rw,upperdir=/e f"},
		{"/", "/no-source", "tmpfs", "rw,size=4k"},
		{"/", "/short", "", ""},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCgroups(t *testing.T) {
	got := Table{
		{"/", "/", "ext4", "rw"},
		{"/", "/cg/unified", "cgroup2", "rw"},
		{"/", "/cg/cpu", "cgroup", "cpu,cpuacct"},
		{"/docker/c0ffee", "/cg/part", "cgroup", "freezer"},
	}.Cgroups()
	want := map[string]string{Cgroup2: "/cg/unified", "cpu": "/cg/cpu", "cpuacct": "/cg/cpu"}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
