package compose_test

import (
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

func TestHidden(t *testing.T) {
	for project, want := range map[string]string{"org": "go.org", "blog": "", "shop": "", "app": "", "io": "go.io", "my-shop": "",
		"backend": "", "test": "", "home_lab": ""} {
		if got := (compose.Plan{Project: project, Services: []compose.Service{{Name: "go"}}}).Hidden(); got != want {
			t.Errorf("the project %s hides %q, want %q", project, got, want)
		}
	}
}
