package image

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	imagetypes "github.com/docker/docker/api/types/image"
	"pgregory.net/rapid"
)

const (
	gib  = 1 << 30
	day  = 24 * time.Hour
	one  = "sha256:1111111111111111111111111111111111111111111111111111111111111111"
	two  = "sha256:2222222222222222222222222222222222222222222222222222222222222222"
	app1 = "docker.io/library/app:1"
)

func TestUnneeded(t *testing.T) {
	now := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	noted := func(since time.Time, names ...string) note {
		return note{ID: one, Names: names, Unneeded: since}
	}
	of := func(tags ...string) imagetypes.Summary {
		return imagetypes.Summary{ID: one, RepoTags: tags, RepoDigests: []string{"app@" + two}, Size: gib, SharedSize: -1}
	}
	for _, tt := range []struct {
		name      string
		note      note
		image     imagetypes.Summary
		inventory inventory // without the image and the time
		since     time.Time // in the note that is left
		forgot    bool      // no note is left
		removed   bool
	}{
		{name: "needed by a job", note: noted(ago(2*day), app1), image: of("app:1"), inventory: inventory{Needed: []string{"app:1"}}},
		{
			name: "needed under its full name", note: noted(ago(2*day), app1), image: of("app:1"),
			inventory: inventory{Needed: []string{"docker.io/library/app:1"}},
		},
		{name: "needed by its digest", note: noted(ago(2*day), app1),
			image: of("app:1"), inventory: inventory{Needed: []string{"app:9@" + two}}},
		{name: "needed by its ID", note: noted(ago(2*day), app1), image: of("app:1"), inventory: inventory{Needed: []string{one}}},
		{
			name: "needed by the beginning of its ID", note: noted(ago(2*day), app1), image: of("app:1"),
			inventory: inventory{Needed: []string{"111111111111"}},
		},
		{name: "used by a container", note: noted(ago(2*day), app1),
			image: of("app:1"), inventory: inventory{Used: map[string]bool{one: true}}},
		{
			name: "a process job has no image", note: noted(ago(day), app1), image: of("app:1"), inventory: inventory{Needed: []string{""}},
			since: ago(day), removed: true,
		},
		{name: "needed until now", note: noted(time.Time{}, app1), image: of("app:1"), since: now},
		{
			name: "not needed for less than a day", note: noted(ago(day-1), app1), image: of("app:1"),
			inventory: inventory{Needed: []string{"app:2"}}, since: ago(day - 1),
		},
		{
			name: "not needed for a day", note: noted(ago(day), app1), image: of("app:1"),
			inventory: inventory{Needed: []string{"app:2", "other/app:1"}}, since: ago(day), removed: true,
		},
		{name: "noted by a clock that was ahead", note: noted(now.Add(day), app1), image: of("app:1"), since: now},
		{
			name: "its tag has moved", note: noted(ago(day), app1), image: of("<none>:<none>"),
			inventory: inventory{Needed: []string{"app:1"}}, since: ago(day), removed: true,
		},
		{name: "pulled by its digest", note: noted(ago(day), "docker.io/library/app@"+two), image: of(), since: ago(day), removed: true},
		{name: "gone", note: noted(ago(day), app1), image: imagetypes.Summary{ID: two}, forgot: true},
		{name: "tagged by somebody", note: noted(ago(2*day), app1), image: of("app:1", "mine:1"), forgot: true},
		{name: "pulled by somebody under another tag", note: noted(ago(2*day), app1), image: of("app:1", "app:2"), forgot: true},
		{
			name: "pulled by somebody from elsewhere", note: noted(ago(2*day), app1),
			image: imagetypes.Summary{ID: one, RepoDigests: []string{"app@" + two, "mirror.local/app@" + two}}, forgot: true,
		},
		{
			name: "pulled under both names", note: noted(ago(day), app1, "docker.io/library/app:2"), image: of("app:1", "app:2"),
			since: ago(day), removed: true,
		},
		{
			name: "the disk is short", note: noted(ago(time.Hour), app1), image: of("app:1"),
			inventory: inventory{Free: 14 * gib, Total: 100 * gib}, since: ago(time.Hour), removed: true,
		},
		{
			name: "the disk is short, and it was just needed", note: noted(ago(time.Minute), app1), image: of("app:1"),
			inventory: inventory{Free: 1, Total: 100 * gib}, since: ago(time.Minute),
		},
		{
			name: "the disk is short, and a job needs it", note: noted(ago(2*day), app1), image: of("app:1"),
			inventory: inventory{Free: 1, Total: 100 * gib, Needed: []string{"app:1"}},
		},
		{
			name: "files of a job that was removed", note: noted(ago(time.Hour), "docker.io/library/orch-files:1"),
			image: imagetypes.Summary{ID: one, RepoTags: []string{"orch-files:1"}}, since: ago(time.Hour), removed: true,
		},
		{
			name: "the disk is not short", note: noted(ago(time.Hour), app1), image: of("app:1"),
			inventory: inventory{Free: 15 * gib, Total: 100 * gib}, since: ago(time.Hour),
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := tt.inventory
			s.Now, s.Images = now, []imagetypes.Summary{{ID: two, RepoTags: []string{"by-hand:1"}}, tt.image}
			left, remove := unneeded([]note{tt.note}, s, day)
			want := []note{noted(tt.since, tt.note.Names...)}
			if tt.forgot {
				want = nil
			}
			if !reflect.DeepEqual(left, want) {
				t.Errorf("the notes are %+v, want %+v", left, want)
			}
			if got := len(remove) > 0; got != tt.removed || len(remove) > 1 || got && remove[0].ID != one {
				t.Errorf("%+v are removed, want it removed: %t", remove, tt.removed)
			}
		})
	}
}

// TestUnneededAtRandom has many images on a disk of 100 GiB.
func TestUnneededAtRandom(t *testing.T) {
	now := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	rapid.Check(t, func(t *rapid.T) {
		s := inventory{Now: now, Used: map[string]bool{}, Free: rapid.Uint64Range(0, 30*gib).Draw(t, "free"), Total: 100 * gib}
		var notes []note
		kept := map[string]bool{} // by ID; those that must not go
		ages := map[string]time.Duration{}
		for i := range rapid.IntRange(0, 12).Draw(t, "images") {
			id, name := fmt.Sprintf("sha256:%064x", i+1), fmt.Sprintf("app:%d", i)
			s.Images = append(s.Images, imagetypes.Summary{ID: id, RepoTags: []string{name}, Size: 2 * gib, SharedSize: gib})
			switch rapid.SampledFrom([]string{"needed", "used", "by hand", "idle"}).Draw(t, "kind") {
			case "needed":
				s.Needed, kept[id] = append(s.Needed, name), true
			case "used":
				s.Used[id], kept[id] = true, true
			case "by hand":
				kept[id] = true
				continue
			}
			ages[id] = time.Duration(rapid.Int64Range(0, int64(2*day)).Draw(t, "age"))
			notes = append(notes, note{ID: id, Names: []string{"docker.io/library/" + name}, Unneeded: now.Add(-ages[id])})
		}
		_, remove := unneeded(notes, s, day)
		free := s.Free
		for _, i := range remove {
			if kept[i.ID] {
				t.Fatalf("%s is removed, and somebody needs it", i.ID)
			}
			if ages[i.ID] < day && free >= 15*gib {
				t.Fatalf("%s is removed early although %d bytes are free", i.ID, free)
			}
			free += gib
		}
		for _, n := range notes {
			gone := slices.ContainsFunc(remove, func(i imagetypes.Summary) bool { return i.ID == n.ID })
			if !gone && !kept[n.ID] && (ages[n.ID] >= day || ages[n.ID] >= time.Hour && free < 15*gib) {
				t.Fatalf("%s stays after %s with %d bytes free", n.ID, ages[n.ID], free)
			}
		}
	})
}

func TestSpareImagesGoOnlyForRoom(t *testing.T) {
	const files = "orch-files:0123456789abcdef0123"
	inv := inventory{Now: time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC), Spare: []string{"app:2", files, "app:1"}, Total: 100 * gib}
	var notes []note
	for _, name := range []string{"app:1", "app:2", "other:1", files} {
		id := "id of " + name
		inv.Images = append(inv.Images, imagetypes.Summary{ID: id, RepoTags: []string{name}, Size: gib})
		notes = append(notes, note{ID: id, Names: []string{"docker.io/library/" + name}, Unneeded: inv.Now.Add(-30 * day)})
	}
	for free, want := range map[uint64][]string{50: {"other:1"}, 13: {"other:1", "app:1"}, 12: {"other:1", "app:1", files}} {
		inv.Free = free * gib
		_, remove := unneeded(notes, inv, day)
		var got []string
		for _, i := range remove {
			got = append(got, i.RepoTags...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("with %d%% free: got %v removed, want %v", free, got, want)
		}
	}
}
