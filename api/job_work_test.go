package api_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestSameWork(t *testing.T) {
	for _, tt := range []struct {
		name string
		edit func(old, next *api.Job)
		want bool
	}{
		{"a label", func(_, j *api.Job) { j.Labels = map[string]string{"a": "b"} }, true},
		{"a container label", func(_, j *api.Job) { j.ContainerLabels = map[string]string{"a": "b"} }, true},
		{"a limit", func(_, j *api.Job) { j.Limits.Memory = 1 << 30 }, true},
		{"the pull policy", func(_, j *api.Job) { j.Pull, j.Digest = "never", "" }, true},
		{"a first digest", func(old, _ *api.Job) { old.Digest = "" }, true},
		{"a first digest after a pull", func(old, j *api.Job) { old.Digest, j.Pull = "", "always" }, false},
		{"a file that becomes read-only", func(old, j *api.Job) {
			old.Secrets, j.Secrets = []api.SecretFile{{Secret: "seed", Writable: true}}, []api.SecretFile{{Secret: "seed"}}
		}, true},
		{"another digest", func(_, j *api.Job) { j.Digest = "sha256:2" }, false},
		{"the label for a new run", func(_, j *api.Job) { j.Labels = map[string]string{api.LabelRun: "2"} }, false},
		{"the command", func(_, j *api.Job) { j.Command = []string{"other"} }, false},
		{"a mount", func(_, j *api.Job) { j.Volumes = []api.Volume{{Source: "/a", Target: "/a"}} }, false},
		{"the user", func(_, j *api.Job) { j.User = "app" }, false},
	} {
		old := api.NewJob()
		old.Image, old.Digest = "app", "sha256:1"
		next := old
		tt.edit(&old, &next)
		if got := old.SameWork(next); got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.name, got, tt.want)
		}
	}
}
