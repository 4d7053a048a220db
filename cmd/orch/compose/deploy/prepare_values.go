package deploy

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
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
// nothing.
func (vs *valueSender) send(ctx context.Context, c console.Client) error {
	all, err := readValues(vs.plan.Values)
	if err != nil {
		return err
	}
	values := vs.extractPasswords(all)

	versions := map[string]string{}
	for _, value := range values {
		sent, err := vs.sendValue(ctx, c, value)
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
	ctx, cancel := context.WithTimeout(ctx, console.SlowWriteTimeout)
	defer cancel()
	return c.SendValue(ctx, v.Name, v.Content, api.ValueOptions{Project: vs.plan.Project, DryRun: vs.opts.DryRun})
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
