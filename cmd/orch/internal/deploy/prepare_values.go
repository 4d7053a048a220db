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

	passwords     []compose.Value // what send has left for setPasswords
	activeSecrets []string        // the secrets among these that have replaced the passwords of a domain
}

// send sends the files, configs and secrets of the project to the cluster, and writes their versions into the jobs of the plan. No
// task gets a value before its job is written. A dry run stores nothing.
func (vs *valueSender) send(ctx context.Context, c console.Client) error {
	values, err := readValues(vs.plan.Values)
	if err != nil {
		return err
	}

	values = vs.takePasswords(values)
	versions := map[string]string{}
	for _, v := range values {
		sent, err := vs.sendValue(ctx, c, v)
		switch code := api.CodeOf(err); {
		case err == nil:
			versions[v.Name] = sent.Version
		case code == api.NewerRelease:
			return vs.setSecrets(ctx, c, values, err.Error())
		case code == api.NotFound, code == api.NotSupported:
			view, _ := c.View() // without it, only the name is missing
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

// readValues returns a copy of values in which those that come from files have their content.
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

func (vs *valueSender) sendValue(ctx context.Context, c console.Client, v compose.Value) (api.DeployedValue, error) {
	sender, err := console.As[api.ValueSender](c)
	if err != nil {
		return api.DeployedValue{}, err
	}
	return sender.SendValue(ctx, v.Name, v.Content, api.ValueOptions{Project: vs.plan.Project, DryRun: vs.opts.DryRun})
}

// noteOldValues names the jobs of the project that this deploy leaves with another version of a secret than those in sent.
func (vs *valueSender) noteOldValues(sent map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(vs.plan.stored)) {
		job := vs.plan.stored[name]
		if vs.plan.Has(name) || job.Type == api.BatchJob && job.Schedule == "" {
			continue
		}
		for _, f := range job.Secrets {
			if version, ok := sent[f.Secret]; ok && version != f.Version {
				vs.report.Notef("%s is not part of this deploy and keeps its current version of %s", name, f.Path)
			}
		}
	}
}

// setSecrets is send for a cluster with a node of an earlier release, which why names. It sets the secrets themselves, so that
// their jobs change at once.
func (vs *valueSender) setSecrets(ctx context.Context, c console.Client, values []compose.Value, why string) error {
	if vs.opts.DryRun {
		return nil
	}

	for _, v := range values {
		if vs.plan.isOneOff { // it must change no other job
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

	err := vs.awaitFollowers(ctx, c)
	if len(vs.plan.followed) > 0 {
		vs.report.Warnf("%s. Until it is upgraded, changed files reach all services at once, and cannot be rolled back", why)
	}
	return err
}

// awaitFollowers reads the jobs again once they have followed their secrets, and notes in plan.followed which have.
func (vs *valueSender) awaitFollowers(ctx context.Context, c console.Client) error {
	secrets, err := c.Secrets(ctx)
	if err != nil {
		return fmt.Errorf("cannot determine which files have changed: %w", err)
	}

	outdated := func(f api.SecretFile) bool {
		return slices.ContainsFunc(secrets, func(s api.Secret) bool { return s.Name == f.Secret && s.Version != f.Version })
	}
	before := vs.plan.stored
	vs.plan.followed = map[string]bool{}
	err = vs.observer.Waiter(c, followWait).Poll(ctx, func(ctx context.Context) (all bool, err error) {
		if err := vs.plan.readJobs(ctx, c); err != nil {
			return false, err
		}

		all = true
		for name, was := range before {
			switch {
			case was.Type == api.BatchJob || !slices.ContainsFunc(was.Secrets, outdated):
			case vs.plan.stored[name].ETag == was.ETag:
				all = false
			default:
				vs.plan.followed[name] = true
			}
		}
		return all, nil
	})
	if errors.Is(err, progress.ErrTimeout) { // a job does not follow to a value with which it has failed before
		return nil
	}
	return err
}

// followWait is how long deploy waits for jobs to follow their secrets. If one did so later, the write of that job would be stale.
const followWait = 3 * time.Second
