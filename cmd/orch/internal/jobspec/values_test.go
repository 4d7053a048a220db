package jobspec_test

import (
	"context"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
)

// deployedSecret has a secret that the project shop has deployed three times, and that a user has set in between.
type deployedSecret struct{ api.SecretStore }

func (deployedSecret) Secret(_ context.Context, name string) (api.Secret, error) {
	return api.Secret{Name: name, Version: "c", Values: []api.DeployedValue{
		{Project: "shop", Version: "a", Overridden: true}, {Project: "shop", Version: "b"}, {Project: "shop", Version: "c"},
	}}, nil
}

func TestCheckValues(t *testing.T) {
	for _, c := range []struct {
		project, version string
		notes            int
		refused          bool
	}{{"shop", "a", 1, false}, {"shop", "b", 0, false}, {"shop", "gone", 0, true}, {"blog", "b", 1, false}, {"blog", "c", 0, false}} {
		spec := api.Job{Labels: map[string]string{api.LabelProject: c.project}, Secrets: []api.SecretFile{{Secret: "conf", Version: c.version}}}
		notes, err := jobspec.CheckValues(t.Context(), deployedSecret{}, spec, spec)
		if len(notes) != c.notes || (err != nil) != c.refused {
			t.Errorf("got %q and %v, want %+v", notes, err, c)
		}
	}
}
