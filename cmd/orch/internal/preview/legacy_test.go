package preview_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

func TestRemovalOfVolumesOfEarlierReleases(t *testing.T) {
	mount := api.NamedVolume("data", "")
	db := api.Job{Name: "shop-db", Labels: map[string]string{api.LabelProject: "shop"}, Volumes: []api.Volume{mount}}
	oneOff := db
	oneOff.Labels = map[string]string{api.LabelProject: "shop", api.LabelOneOff: "true"}

	withFile := preview.Removal{Project: "shop", Declared: []api.Volume{mount}, OnlyDeclared: true}
	byName := func(jobs ...api.Job) preview.Removal {
		return preview.Removal{Project: "shop", Whole: true, Jobs: jobs}
	}
	used := []string{"shop-db"}
	for name, c := range map[string]struct {
		removal preview.Removal
		entries []api.VolumeCopy
		want    preview.Fate
	}{
		"old node, declared":       {withFile, []api.VolumeCopy{{}}, preview.Deleted},
		"old node, mounted":        {byName(db), []api.VolumeCopy{{Jobs: used}}, preview.Deleted},
		"old node, one-off":        {byName(oneOff), []api.VolumeCopy{{Jobs: used}}, preview.KeptUnowned},
		"old node, adopted, moved": {withFile, []api.VolumeCopy{{Used: true}, {Adopted: true}}, preview.KeptAdopted},
		"old node, plugin":         {withFile, []api.VolumeCopy{{Shared: true}, {Shared: true, Adopted: true}}, preview.Deleted},

		"old record, declared":   {withFile, []api.VolumeCopy{{Origin: api.OriginUnknown, Project: "shop"}}, preview.Deleted},
		"old record, no project": {withFile, []api.VolumeCopy{{Origin: api.OriginUnknown}}, preview.Deleted},
		"old record, of another": {withFile, []api.VolumeCopy{{Origin: api.OriginUnknown, Project: "blog"}}, preview.KeptForeign},
		"old record, unmounted":  {byName(), []api.VolumeCopy{{Origin: api.OriginUnknown, Project: "shop"}}, preview.KeptUnowned},

		"unnamed, on two nodes": {byName(oneOff), []api.VolumeCopy{{Path: "/d", Jobs: used}, {Path: "/d", Jobs: used}}, preview.Deleted},
	} {
		for i := range c.entries {
			c.entries[i].Name = "data"
		}
		if got := c.removal.Decide(c.entries); len(got) != 1 || got[0].Fate != c.want {
			t.Errorf("%s: got %+v, want the fate %d", name, got, c.want)
		}
	}
}

func TestLateWritesAreNotLeftToAnEarlierRelease(t *testing.T) {
	const late = "tasks use the copy on n2; may have writes that the new home lacks, which its first update sets aside"
	for name, c := range map[string]struct {
		entry   api.VolumeCopy
		refused bool
	}{
		"former primary":      {api.VolumeCopy{Reason: late}, true},
		"copy":                {api.VolumeCopy{Reason: late, Copy: true}, false},
		"in a directory":      {api.VolumeCopy{Reason: late + "; its files are in the directory /srv/data"}, false},
		"of a current node":   {api.VolumeCopy{Reason: late, Origin: api.OriginManual, LateWrites: true}, false},
		"without late writes": {api.VolumeCopy{Reason: "tasks use the copy on n2"}, false},
	} {
		if err := preview.CheckLateWrites([]api.VolumeCopy{c.entry}); (err != nil) != c.refused {
			t.Errorf("%s: got %v, want a refusal: %t", name, err, c.refused)
		}
	}
}
