package world

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// WhyNoSecret says which secrets a job waits for, or nil.
func (w *World) WhyNoSecret(j *record.Job) *reason.Reason {
	if w.Secrets == nil {
		return nil
	}
	var missing []string
	for _, f := range j.Spec.Secrets {
		if w.Secrets(f.Secret) == nil && !slices.Contains(missing, f.Secret) {
			missing = append(missing, f.Secret)
		}
	}
	switch {
	case len(missing) == 1:
		return reason.New(reason.SecretMissing, missing[0])
	case len(missing) > 1:
		return reason.New(reason.SecretsMissing, strings.Join(missing, ", "))
	case !j.Lifecycle().Batch && slices.ContainsFunc(j.Spec.Secrets, func(f api.SecretFile) bool { return f.Version == "" }):
		return reason.New(reason.SecretsNew)
	}
	return nil
}
