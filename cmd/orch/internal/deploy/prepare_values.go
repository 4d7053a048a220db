package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// A valueSender stores the files, configs and secrets of a project in the cluster.
type valueSender struct {
	plan     *plan
	opts     *Options
	observer Observer
	report   output.Reporter

	passwords     []compose.Value // domain passwords, which send sets aside for setPasswords
	activeSecrets []string        // names of the password secrets that changed while in use
}

// send uploads the project's files, configs and secrets ("values"), which the cluster stores as versioned secrets. It
// records the versions in the planned jobs, so tasks see a new value only once their job is written. A dry run stores
// nothing. If a node is too old to support this, send overwrites the secrets instead.
func (vs *valueSender) send(ctx context.Context, c console.Client) error {
	all, err := readValues(vs.plan.Values)
	if err != nil {
		return err
	}
	values := vs.extractPasswords(all)

	versions := map[string]string{}
	for _, value := range values {
		sent, err := vs.sendValue(ctx, c, value)
		if reason, tooOld := oldNodeReason(c, err); tooOld {
			return vs.setSecrets(ctx, c, values, reason)
		}
		if err != nil {
			return fmt.Errorf("cannot store secret %s: %w", value.Name, err)
		}
		versions[value.Name] = sent.Version
	}

	vs.setVersions(versions)
	if !vs.plan.isOneOff {
		vs.reportOutdatedSecrets(versions)
	}
	return nil
}

// oldNodeReason reports whether sending a value failed because a node is too old, and returns the reason for the user.
func oldNodeReason(c console.Client, err error) (reason string, tooOld bool) {
	switch api.CodeOf(err) {
	case api.NewerRelease:
		return err.Error(), true
	case api.NotFound, api.NotSupported:
		view, _ := c.View() // on error, the message only lacks the node name
		return "node " + view.Name + " runs an older version of orch", true
	default:
		return "", false
	}
}

// setVersions makes the planned jobs use the given version of each secret.
func (vs *valueSender) setVersions(versions map[string]string) {
	for i := range vs.plan.Services {
		job := &vs.plan.Services[i].Job
		job.Secrets = slices.Clone(job.Secrets)
		for k, file := range job.Secrets {
			job.Secrets[k].Version = versions[file.Secret]
		}
	}
}

// readValues returns a copy of the values with the content of each file-based value loaded from disk.
func readValues(values []compose.Value) ([]compose.Value, error) {
	values = slices.Clone(values)
	for i, v := range values {
		if v.File == "" {
			continue
		}
		if info, err := os.Stat(v.File); err == nil && info.Size() > api.MaxSecretSize {
			return nil, api.Errorf(api.TooLarge, "the value of %s (%s) is too large: %d bytes (at most %d)",
				v.Name, v.File, info.Size(), api.MaxSecretSize)
		}

		content, err := os.ReadFile(v.File)
		if err != nil {
			return nil, fmt.Errorf("cannot read the value of %s: %w", v.Name, err)
		}
		values[i].Content = content
	}
	return values, nil
}

// sendValue uploads one file, config or secret and returns the version that the cluster assigned to it.
func (vs *valueSender) sendValue(ctx context.Context, c console.Client, v compose.Value) (api.DeployedValue, error) {
	sender, err := console.As[api.ValueSender](c)
	if err != nil {
		return api.DeployedValue{}, err
	}
	return sender.SendValue(ctx, v.Name, v.Content, api.ValueOptions{Project: vs.plan.Project, DryRun: vs.opts.DryRun})
}

// reportOutdatedSecrets tells the user about jobs that keep an older version of a secret because they are not part of this
// deploy. The map holds the uploaded version of each secret.
func (vs *valueSender) reportOutdatedSecrets(newVersions map[string]string) {
	for _, job := range vs.plan.storedJobs() {
		runsOnce := job.Type == api.BatchJob && job.Schedule == ""
		if runsOnce || vs.plan.Has(job.Name) {
			continue
		}

		for _, file := range job.Secrets {
			newVersion, uploaded := newVersions[file.Secret]
			if uploaded && newVersion != file.Version {
				vs.report.Notef("%s is not part of this deploy and keeps its current version of %s", job.Name, file.Path)
			}
		}
	}
}

// setSecrets is the fallback for send when a node runs an older version of orch. It overwrites the secrets directly, which immediately
// updates the jobs that use them. The reason identifies the old node in the warning.
func (vs *valueSender) setSecrets(ctx context.Context, c console.Client, values []compose.Value, reason string) error {
	if vs.opts.DryRun {
		return nil
	}
	for _, value := range values {
		if err := vs.setSecret(ctx, c, value); err != nil {
			return err
		}
	}

	err := vs.awaitSecretUpdates(ctx, c)
	if len(vs.plan.updatedBySecret) > 0 {
		vs.report.Warnf("%s. Until it is upgraded, changed files reach all services at once, and cannot be rolled back", reason)
	}
	return err
}

// setSecret overwrites one secret. A one-off command must not change other jobs, so it skips a secret that is in use.
func (vs *valueSender) setSecret(ctx context.Context, c console.Client, value compose.Value) error {
	if vs.plan.isOneOff {
		secret, err := c.Secret(ctx, value.Name)
		if err != nil && api.CodeOf(err) != api.SecretNotFound {
			return fmt.Errorf("cannot determine which jobs use secret %s: %w", value.Name, err)
		}
		if len(secret.Jobs) > 0 {
			return nil
		}
	}

	if err := c.SetSecret(ctx, value.Name, value.Content); err != nil {
		return fmt.Errorf("cannot store secret %s: %w", value.Name, err)
	}
	return nil
}

// awaitSecretUpdates waits up to secretUpdateWait for the cluster to update the jobs whose secrets were just changed. It reloads the stored
// jobs and records the updated ones in plan.updatedBySecret.
func (vs *valueSender) awaitSecretUpdates(ctx context.Context, c console.Client) error {
	secrets, err := c.Secrets(ctx)
	if err != nil {
		return fmt.Errorf("cannot determine which files have changed: %w", err)
	}

	var outdated []api.Job
	for _, job := range vs.plan.stored {
		if job.Type != api.BatchJob && hasOutdatedSecret(job, secrets) {
			outdated = append(outdated, job)
		}
	}

	vs.plan.updatedBySecret = map[string]bool{}
	err = vs.observer.Waiter(c, secretUpdateWait).Poll(ctx, func(ctx context.Context) (bool, error) {
		if err := vs.plan.readJobs(ctx, c); err != nil {
			return false, err
		}
		pending := vs.recordUpdates(outdated)
		return pending == 0, nil
	})

	// A timeout is not an error, because the cluster does not update a job to a value that has made it fail before.
	if errors.Is(err, progress.ErrTimeout) {
		return nil
	}
	return err
}

// hasOutdatedSecret reports whether the job mounts an earlier version of any of the secrets.
func hasOutdatedSecret(job api.Job, secrets []api.Secret) bool {
	for _, file := range job.Secrets {
		for _, secret := range secrets {
			if secret.Name == file.Secret && secret.Version != file.Version {
				return true
			}
		}
	}
	return false
}

// recordUpdates records which of the outdated jobs the cluster has updated, and returns how many are still pending.
func (vs *valueSender) recordUpdates(outdated []api.Job) int {
	pending := 0
	for _, old := range outdated {
		if vs.plan.stored[old.Name].ETag == old.ETag {
			pending++
		} else {
			vs.plan.updatedBySecret[old.Name] = true
		}
	}
	return pending
}

// secretUpdateWait is how long a deploy waits for jobs to pick up changed secrets. If a job is updated later, the deploy's own write of
// that job is rejected as stale.
const secretUpdateWait = 3 * time.Second
