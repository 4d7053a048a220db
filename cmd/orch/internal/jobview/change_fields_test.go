package jobview_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
)

func TestChangedFields(t *testing.T) {
	job := func() api.Job {
		j := api.NewJob()
		j.Image = "app:1"
		j.Env["KEY"] = "secret"
		j.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data", Options: map[string]string{"o": "password=a"}}}
		return j
	}

	for want, edit := range map[string]func(*api.Job){
		"":                              func(j *api.Job) { j.Generation = 7 },
		"env.KEY: changed":              func(j *api.Job) { j.Env["KEY"] = "other" },
		"env.EMPTY: added":              func(j *api.Job) { j.Env["EMPTY"] = "" },
		"env.KEY: removed":              func(j *api.Job) { j.Env = nil },
		"volumes[0].options.o: changed": func(j *api.Job) { j.Volumes[0].Options["o"] = "password=b" },
		`command: added (["a b", "c"])`: func(j *api.Job) { j.Command = []string{"a b", "c"} },
		"resources.cpus: 0.1 -> 2":      func(j *api.Job) { j.Resources.CPUs = 2 * api.Core },
	} {
		next := job()
		edit(&next)
		if got := strings.Join(jobview.ChangedFields(job(), next), "\n"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
