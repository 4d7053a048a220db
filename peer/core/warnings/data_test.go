package warnings_test

import (
	"slices"
	"strconv"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/internal/nodetest"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/warnings"
)

func TestLeavesDataAlone(t *testing.T) {
	database := func() api.Job {
		job := api.NewJob()
		job.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
		job.Copies = 2
		return job
	}

	for name, tt := range map[string]struct {
		edit func(*api.Job)
		want bool
	}{
		"no change":      {func(*api.Job) {}, true},
		"another image":  {func(j *api.Job) { j.Image = "db:2" }, true},
		"a new variable": {func(j *api.Job) { j.Env = map[string]string{"A": "1"} }, true},
		"an empty list":  {func(j *api.Job) { j.Scratch = []string{} }, true},

		"fewer copies":   {func(j *api.Job) { j.Copies = 1 }, false},
		"no copies":      {func(j *api.Job) { j.Copies = 0 }, false},
		"another volume": {func(j *api.Job) { j.Volumes[0].Source = "dtaa" }, false},
		"no volume":      {func(j *api.Job) { j.Volumes = nil }, false},
		"a scratch path": {func(j *api.Job) { j.Scratch = []string{"/data"} }, false},
		"a tmpfs":        {func(j *api.Job) { j.Tmpfs = []string{"/cache"} }, false},
		"another type":   {func(j *api.Job) { j.Type = api.GlobalJob }, false},
	} {
		next := database()
		tt.edit(&next)
		if got := warnings.LeavesDataAlone(database(), next); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

func TestOfSearch(t *testing.T) {
	for effect, warns := range map[api.DataEffect]bool{
		api.DataUndecided:  true,
		api.DataDenied:     true,
		api.DataExcluded:   true,
		api.DataUnsearched: true,
		api.DataMissing:    true,
		api.DataNew:        false,
		api.DataFound:      false,
		api.DataLeft:       false, // the check of the write warns of it
	} {
		var want []api.Warning
		if warns {
			want = []api.Warning{{Code: api.WarnDataUncertain, Subject: "data", Detail: "why", Hint: "how"}}
		}

		got := warnings.OfSearch([]api.PlanData{{Effect: effect, Source: "data", Detail: "why", Hint: "how"}})
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %+v, want %+v", effect, got, want)
		}
	}
}

func TestWarningsAreDistinctAndLimited(t *testing.T) {
	for name, tt := range map[string]struct{ tasks, volumes, want int }{
		"tasks that share a volume": {tasks: 3, volumes: 1, want: 1},
		"a few volumes":             {tasks: 3, volumes: 3, want: 3},
		"many volumes":              {tasks: 50, volumes: 50, want: 10},
	} {
		var effects []api.PlanData
		for task := range tt.tasks {
			effects = append(effects, api.PlanData{Effect: api.DataMissing, Source: strconv.Itoa(task % tt.volumes)})
		}
		if got := len(warnings.OfSearch(effects)); got != tt.want {
			t.Errorf("%s: got %d warnings, want %d", name, got, tt.want)
		}
	}
}

// In each case, the volume app is stored in /srv/app on n2.
func TestOfDrain(t *testing.T) {
	for name, tt := range map[string]struct {
		setup   []string
		drained string
		want    []string
	}{
		"the node with the directory":   {[]string{"put app {" + onItsVolume + "}"}, "n2", []string{"/srv/app"}},
		"a node with a plain volume":    {[]string{"put app {" + onItsVolume + "}"}, "n1", nil},
		"a node without volumes":        {[]string{"put app {" + onItsVolume + "}"}, "n3", nil},
		"a directory that no job needs": {nil, "n2", nil},
	} {
		c := newCluster(t)
		c.addVolume("app", "n2", record.Volume{Driver: "local", Options: api.NamedVolume("app", "/srv/app").Options})
		for _, request := range tt.setup {
			c.write(request)
		}

		var got []string
		for _, warning := range warnings.OfDrain(c.World(c.Now), nodetest.ID(tt.drained)) {
			got = append(got, warning.Subject)
			if warning.Code != api.WarnStaleDirectory {
				t.Errorf("%s: got the code %s, want %s", name, warning.Code, api.WarnStaleDirectory)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got warnings of %q, want %q", name, got, tt.want)
		}
	}
}
