package policy_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
)

func TestChoosesData(t *testing.T) {
	scheduled, global := asBatch(database("scheduled", "shop")), database("global", "shop")
	scheduled.Schedule = "@daily"
	global.Type = api.GlobalJob

	for spec, want := range map[*api.Job]bool{
		database("service", ""):                true,
		asBatch(database("migration", "shop")): true,
		asBatch(database("inspection", "")):    false,
		scheduled:                              false,
		global:                                 false,
	} {
		if got := policy.ChoosesData(spec); got != want {
			t.Errorf("%s: got %t, want %t", spec.Name, got, want)
		}
	}
}

func TestWaitForOtherData(t *testing.T) {
	type use = policy.VolumeUse
	shop, lone := database("db", "shop"), database("db", "")
	other := nodetest.ID("n2")
	ofBlog := use{Owners: []string{"blog"}}
	ofLoneJob := use{Owners: []string{policy.OwnerOf(database("shop", ""))}}
	appeared := use{Owners: []string{"shop"}, Absent: []api.NodeID{other}}

	c := nodetest.NewWatched(t, 0)
	for name, tt := range map[string]struct {
		spec *api.Job
		use  use
		dir  string
		want reason.Code
	}{
		"no record":                   {shop, use{}, "", ""},
		"passed over before":          {shop, use{Owners: []string{"blog", "shop"}}, "", ""},
		"volume of others":            {shop, ofBlog, "", reason.VolumeOfOthers},
		"directory of others":         {shop, ofBlog, "/srv", reason.DirectoryOfOthers},
		"job with the project's name": {shop, ofLoneJob, "", reason.VolumeOfOthers},
		"two lone jobs":               {lone, ofLoneJob, "", ""},
		"lone job after a project":    {lone, ofBlog, "", reason.VolumeOfOthers},
		"new data":                    {shop, appeared, "", reason.DataAppeared},
		"new checkout":                {shop, appeared, "/srv", ""},
		"new data and a batch job":    {asBatch(database("db", "shop")), appeared, "", ""},
	} {
		got := tt.use.WhyWait(c.World(c.Now), tt.spec, record.SlotKey{Job: "db"}, api.NamedVolume("pgdata", tt.dir), other)
		if (got == nil) != (tt.want == "") || got != nil && !got.Is(tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
