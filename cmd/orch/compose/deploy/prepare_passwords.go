package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// Secrets that are used only by the auth option of domains are not part of a release, so neither a rollback nor a failed deploy restores a
// removed user's access. A deploy sets them just before it writes the jobs, after all checks have passed.

// extractPasswords separates the password files of domains (the auth option) from the project's other files and secrets. It
// moves the former to vs.passwords and returns the rest. A password file that a job also mounts stays with the rest.
func (vs *valueSender) extractPasswords(values []compose.Value) (others []compose.Value) {
	jobs := vs.plan.Jobs()
	for _, v := range values {
		usedForAuth := slices.ContainsFunc(jobs, func(j api.Job) bool { return j.HasPasswords(v.Name) })
		mounted := slices.ContainsFunc(jobs, func(j api.Job) bool { return j.UsesSecret(v.Name) })
		if usedForAuth && !mounted {
			vs.passwords = append(vs.passwords, v)
		} else {
			others = append(others, v)
		}
	}
	return others
}

// setPasswords stores the domain passwords that extractPasswords set aside.
func (vs *valueSender) setPasswords(ctx context.Context, c console.Client) error {
	for _, v := range vs.passwords {
		if err := vs.storePasswords(ctx, c, v); err != nil {
			return fmt.Errorf("cannot store secret %s: %w", v.Name, err)
		}
	}
	return nil
}

// warnOfNewPasswords warns that changed domain passwords remain in effect although the deploy failed.
func (vs *valueSender) warnOfNewPasswords() {
	for _, name := range vs.activeSecrets {
		vs.report.Warnf("the new passwords in %s remain active, so that removed users stay locked out; to undo, "+
			"restore the previous file and deploy again", name)
	}
}

// storePasswords stores one secret with domain passwords. If the value changed and the secret is already in use, it tells the user that the
// new passwords are active.
func (vs *valueSender) storePasswords(ctx context.Context, c console.Client, v compose.Value) error {
	before, err := c.Secret(ctx, v.Name)
	if err != nil && api.CodeOf(err) != api.SecretNotFound {
		return err
	}

	// A secret that is set directly cannot be empty. A blank line admits no user either.
	if len(v.Content) == 0 {
		v.Content = []byte("\n")
	}
	if _, err := c.SetSecret(ctx, v.Name, v.Content, api.SecretOptions{}); err != nil {
		return err
	}

	after, err := c.Secret(ctx, v.Name)
	if err != nil {
		return err
	}
	if after.Version == before.Version {
		return nil
	}

	vs.plan.newPasswords = true
	if len(after.Jobs) > 0 {
		vs.activeSecrets = append(vs.activeSecrets, v.Name)
		vs.report.Notef("Secret %s changed; the new passwords are now active", v.Name)
	}
	return nil
}
