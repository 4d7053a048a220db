package mountinfo

import (
	"slices"
	"testing"
)

func TestPointsIn(t *testing.T) {
	const table = `22 1 8:1 / / rw - ext4 /dev/sda1 rw
23 22 8:2 / /srv/data rw - ext4 /dev/sda2 rw
24 23 8:3 / /srv/data/old\040photos rw - ext4 /dev/sda3 rw
25 23 8:4 / /srv/data/tab\011 rw - ext4 /dev/sda4 rw
26 22 8:5 / /srv/database rw - ext4 /dev/sda5 rw
27 23 8:6 / /srv/data rw - ext4 /dev/sda6 rw
`
	for dir, want := range map[string][]string{
		"/srv/data":     {".", "old photos", "tab\t"},
		"/srv/data/new": nil,
		"/srv":          {"data", "data/old photos", "data/tab\t", "database"},
	} {
		if got := pointsIn(Parse(table), dir); !slices.Equal(got, want) {
			t.Errorf("mount points in %s: got %q, want %q", dir, got, want)
		}
	}
}
