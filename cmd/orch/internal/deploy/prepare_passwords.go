package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// The secrets that only the option auth of domains reads are no part of a release, so that neither a rollback nor a deploy that fails
// lets a removed user in again. A deploy sets them last before it writes its jobs, when nothing else can refuse it.

// takePasswords moves those of values that only the option auth of domains reads to vs.passwords, and returns the others.
func (vs *valueSender) takePasswords(values []compose.Value) (others []compose.Value) {
	jobs := vs.plan.Jobs()
	for _, v := range values {
		guards := slices.ContainsFunc(jobs, func(j api.Job) bool { return j.HasPasswords(v.Name) })
		mounted := slices.ContainsFunc(jobs, func(j api.Job) bool { return j.UsesSecret(v.Name) })
		if guards && !mounted {
			vs.passwords = append(vs.passwords, v)
		} else {
			others = append(others, v)
		}
	}
	return others
}

// setPasswords stores vs.passwords.
func (vs *valueSender) setPasswords(ctx context.Context, c console.Client) error {
	for _, v := range vs.passwords {
		if err := vs.storePasswords(ctx, c, v); err != nil {
			return fmt.Errorf("cannot store %s: %w", v.Name, err)
		}
	}
	return nil
}

// warnOfNewPasswords says, after a failure, which passwords the deploy has replaced all the same.
func (vs *valueSender) warnOfNewPasswords() {
	for _, name := range vs.activeSecrets {
		vs.report.Warnf("the new passwords in %s remain active, so that removed users stay locked out; to undo, "+
			"restore the previous file and run: orch deploy", name)
	}
}

// storePasswords sets the secret of v, and says so if that has changed its value.
func (vs *valueSender) storePasswords(ctx context.Context, c console.Client, v compose.Value) error {
	before, err := c.Secret(ctx, v.Name)
	if err != nil && api.CodeOf(err) != api.SecretNotFound {
		return err
	}

	if err := c.SetSecret(ctx, v.Name, v.Content); err != nil {
		return err
	}

	after, err := c.Secret(ctx, v.Name)
	if err != nil || after.Version == before.Version {
		return err
	}

	vs.plan.newPasswords = true
	if len(after.Jobs) > 0 {
		vs.activeSecrets = append(vs.activeSecrets, v.Name)
		vs.report.Notef("Secret %s changed; the new passwords are now active", v.Name)
	}
	return nil
}
