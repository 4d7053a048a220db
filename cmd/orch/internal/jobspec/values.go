package jobspec

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// CheckValues returns an error if the cluster no longer has a value that was deployed with one of specs, earlier versions of jobs to
// which a rollback returns. Otherwise it returns a line for each secret that a user has set since, and that is not set back.
func CheckValues(ctx context.Context, c api.SecretStore, specs ...api.Job) (notes []string, err error) {
	for _, spec := range specs {
		for _, f := range spec.Secrets {
			s, err := c.Secret(ctx, f.Secret)
			if err != nil {
				return nil, fmt.Errorf("job %s needs the file %s: %w", spec.Name, f.Path, err)
			}
			kept := api.DeployedValue{Project: spec.Project(), Version: f.Version}
			if f.Version == "" || f.Version == s.Version || slices.Contains(s.Values, kept) {
				continue
			}
			if isCollected(s, kept) {
				return nil, api.Errorf(api.SecretNotFound, "the cluster no longer stores the file %s that the requested version of job %s needs", f.Path, spec.Name).
					WithHint("run orch deploy with the files of that version")
			}
			note := fmt.Sprintf("secret %s changed after the target version and is not rolled back; to change it, run: orch secret set %[1]s", s.Name)
			if !slices.Contains(notes, note) {
				notes = append(notes, note)
			}
		}
	}
	return notes, nil
}

// isCollected reports whether the project of v deploys the secret s, and s has no trace of v.
func isCollected(s api.Secret, v api.DeployedValue) bool {
	v.Overridden = true
	deploys := slices.ContainsFunc(s.Values, func(o api.DeployedValue) bool { return o.Project == v.Project && !o.Overridden })
	return deploys && !slices.Contains(s.Values, v)
}
