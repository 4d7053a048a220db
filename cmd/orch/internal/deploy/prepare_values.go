package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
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

// send uploads the project's files, configs and secrets to the cluster, and records their versions in the planned jobs. Tasks do not see a
// new value until their job is written. A dry run stores nothing. If a node is too old to support this, send falls back to setSecrets.
func (vs *valueSender) send(ctx context.Context, c console.Client) error {
	values, err := readValues(vs.plan.Values)
	if err != nil {
		return err
	}

	values = vs.extractPasswords(values)
	versions := map[string]string{}
	for _, v := range values {
		sent, err := vs.sendValue(ctx, c, v)
		switch code := api.CodeOf(err); {
		case err == nil:
			versions[v.Name] = sent.Version
		case code == api.NewerRelease:
			return vs.setSecrets(ctx, c, values, err.Error())
		case code == api.NotFound, code == api.NotSupported:
			view, _ := c.View() // on error, the message only lacks the node name
			return vs.setSecrets(ctx, c, values, "node "+view.Name+" runs an older version of orch")
		default:
			return fmt.Errorf("cannot store %s: %w", v.Name, err)
		}
	}

	for i := range vs.plan.Services {
		job := &vs.plan.Services[i].Job
		job.Secrets = slices.Clone(job.Secrets)
		for k, f := range job.Secrets {
			job.Secrets[k].Version = versions[f.Secret]
		}
	}

	if !vs.plan.isOneOff {
		vs.noteOldValues(versions)
	}
	return nil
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

// noteOldValues tells the user about jobs that keep an older version of a secret because they are not part of this deploy. The map holds
// the uploaded version of each secret.
func (vs *valueSender) noteOldValues(newVersions map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(vs.plan.stored)) {
		job := vs.plan.stored[name]
		if vs.plan.Has(name) || job.Type == api.BatchJob && job.Schedule == "" {
			continue
		}
		for _, f := range job.Secrets {
			if version, ok := newVersions[f.Secret]; ok && version != f.Version {
				vs.report.Notef("%s is not part of this deploy and keeps its current version of %s", name, f.Path)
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

	for _, v := range values {
		// A one-off command must not change other jobs, so it skips secrets that are in use.
		if vs.plan.isOneOff {
			s, err := c.Secret(ctx, v.Name)
			if err != nil && api.CodeOf(err) != api.SecretNotFound {
				return fmt.Errorf("cannot determine who uses %s: %w", v.Name, err)
			}
			if len(s.Jobs) > 0 {
				continue
			}
		}

		if err := c.SetSecret(ctx, v.Name, v.Content); err != nil {
			return fmt.Errorf("cannot store %s: %w", v.Name, err)
		}
	}

	err := vs.awaitSecretUpdates(ctx, c)
	if len(vs.plan.followed) > 0 {
		vs.report.Warnf("%s. Until it is upgraded, changed files reach all services at once, and cannot be rolled back", reason)
	}
	return err
}

// awaitSecretUpdates waits up to secretUpdateWait for the cluster to update the jobs whose secrets were just changed. It reloads the stored
// jobs and records the updated ones in plan.followed.
func (vs *valueSender) awaitSecretUpdates(ctx context.Context, c console.Client) error {
	secrets, err := c.Secrets(ctx)
	if err != nil {
		return fmt.Errorf("cannot determine which files have changed: %w", err)
	}

	outdated := func(f api.SecretFile) bool {
		return slices.ContainsFunc(secrets, func(s api.Secret) bool { return s.Name == f.Secret && s.Version != f.Version })
	}
	oldJobs := vs.plan.stored
	vs.plan.followed = map[string]bool{}
	err = vs.observer.Waiter(c, secretUpdateWait).Poll(ctx, func(ctx context.Context) (done bool, err error) {
		if err := vs.plan.readJobs(ctx, c); err != nil {
			return false, err
		}

		done = true
		for name, oldJob := range oldJobs {
			switch {
			case oldJob.Type == api.BatchJob || !slices.ContainsFunc(oldJob.Secrets, outdated):
				// No update is expected for this job.
			case vs.plan.stored[name].ETag == oldJob.ETag:
				done = false
			default:
				vs.plan.followed[name] = true
			}
		}
		return done, nil
	})

	// A timeout is not an error, because the cluster does not update a job to a value that has made it fail before.
	if errors.Is(err, progress.ErrTimeout) {
		return nil
	}
	return err
}

// secretUpdateWait is how long a deploy waits for jobs to pick up changed secrets. If a job is updated later, the deploy's own write of
// that job is rejected as stale.
const secretUpdateWait = 3 * time.Second
