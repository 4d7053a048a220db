package jobops

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// A volumeRemoval is one run of orch rm --volumes. It decides the fate of all volumes before the first job is removed.
type volumeRemoval struct {
	env     *console.Env
	names   []string // the jobs to remove
	project string   // the project if the command removes all of it, and otherwise ""

	decided bool
	before  []api.VolumeCopy // the volumes of the cluster before the command
	earlier preview.EarlierDeletions
	pending []preview.Verdict // not carried out yet
	removed []api.Job
}

// removal returns what the command removes. Jobs that do not exist are left out.
func (r *volumeRemoval) removal(ctx context.Context, c console.Client) (preview.Removal, error) {
	all, err := c.Jobs(ctx)
	if err != nil {
		return preview.Removal{}, fmt.Errorf("cannot list the jobs: %w", err)
	}

	removal := preview.Removal{All: all, Project: r.project, Whole: r.project != ""}
	for _, name := range r.names {
		if i := slices.IndexFunc(all, func(j api.Job) bool { return j.Name == name }); i >= 0 {
			removal.Jobs = append(removal.Jobs, all[i])
		}
	}
	return removal, nil
}

// dryRun prints what the command would do, with or without --volumes.
func (r *volumeRemoval) dryRun(ctx context.Context, c console.Client, withVolumes bool) error {
	for _, name := range r.names {
		if _, err := c.Job(ctx, name); err != nil {
			return fmt.Errorf("cannot remove %s: %w", name, err)
		}
	}

	removal, err := r.removal(ctx, c)
	if err != nil {
		return err
	}
	if err := deploy.CheckRemoval(removal.All, r.names); err != nil {
		return fmt.Errorf("cannot remove %s: %w", strings.Join(r.names, ", "), err)
	}

	removal.Whole = removal.Whole && withVolumes
	return preview.RemoveJobs(ctx, r.env.Report(), c, removal, withVolumes)
}

func (r *volumeRemoval) decide(ctx context.Context, c console.Client) error {
	if r.decided {
		return nil
	}

	removal, err := r.removal(ctx, c)
	if err != nil {
		return err
	}
	r.before, err = preview.VolumesForRemoval(ctx, r.env.Report(), c)
	if err != nil {
		return err
	}
	r.pending = removal.Decide(r.before)
	if len(r.pending) > 0 {
		r.earlier = preview.ListEarlierDeletions(ctx, c)
	}
	r.decided = true
	return nil
}

// removeJob removes a job, the volumes that waited only for that, and the secrets from orch deploy that no other job uses. It prints what
// it removes, and which volumes stay.
func (r *volumeRemoval) removeJob(ctx context.Context, c console.Client, name string, o api.WriteOptions) (api.Written, error) {
	if err := r.decide(ctx, c); err != nil {
		return api.Written{}, err
	}
	w, err := deploy.RemoveJob(ctx, c, name, r.names, o)
	if err != nil {
		return w, err
	}
	r.removed = append(r.removed, w.Job)

	due := slices.DeleteFunc(slices.Clone(r.pending), func(v preview.Verdict) bool { return !r.isDue(v) })
	r.pending = slices.DeleteFunc(r.pending, r.isDue)
	for _, v := range due {
		if v.Fate != preview.Deleted {
			r.env.Report().Notef("%s", v.WhyKept())
			continue
		}

		preview.DeletesCopies(r.env.Report(), v.Entries)
		if _, err := removeRestorably(ctx, r.env.Report(), c, v.Name, ""); err != nil && api.CodeOf(err) != api.VolumeNotFound {
			return w, fmt.Errorf("removed the job, but failed to remove its volume %s: %w", v.Name, err)
		}
		r.earlier.WarnAfterRemoval(r.env.Report(), v.Entries)
		tellRemoved(r.env, v.Name, r.before)
		tellWhatStays(r.env, w.Job, v.Name, r.before)
	}
	return w, removeValues(ctx, r.env, c, w.Job)
}

// isDue reports whether all jobs are removed that a volume waits for: its users or, if it has none, all jobs of the command.
func (r *volumeRemoval) isDue(v preview.Verdict) bool {
	awaited := v.Users
	if len(awaited) == 0 {
		awaited = r.names
	}
	return !slices.ContainsFunc(awaited, func(name string) bool {
		return !slices.ContainsFunc(r.removed, func(j api.Job) bool { return j.Name == name })
	})
}

// removeValues removes the secrets and configs that orch deploy has made for a removed job. Their names
// begin with that of the project. Those that other jobs use stay.
func removeValues(ctx context.Context, env *console.Env, c console.Client, job api.Job) error {
	if job.Project() == "" {
		return nil
	}

	names, err := leftValues(ctx, c, job.Project())
	if err != nil {
		return fmt.Errorf("removed the job, but failed to remove its secrets: %w", err)
	}

	for _, s := range job.Secrets {
		names = append(names, s.Secret)
	}

	for _, name := range names {
		if !strings.HasPrefix(name, job.Project()+"_") {
			continue
		}
		_, err := c.RemoveSecret(ctx, name)
		if code := api.CodeOf(err); err != nil && code != api.SecretInUse && code != api.SecretNotFound {
			return fmt.Errorf("removed the job, but failed to remove its secret %s: %w", name, err)
		}
		if err == nil {
			env.Report().Notef("Removed secret %s", name)
		}
	}
	return nil
}

// leftValues returns the secrets that only the project has sent, once it has no job any more. Among them are the files of one-off commands.
func leftValues(ctx context.Context, c console.Client, project string) (names []string, _ error) {
	if _, err := console.InProject(ctx, c, project, nil); api.CodeOf(err) != api.JobNotFound {
		return nil, err
	}
	all, err := c.Secrets(ctx)
	for _, s := range all {
		if IsSentOnlyBy(s, project) {
			names = append(names, s.Name)
		}
	}
	return names, err
}

// IsSentOnlyBy reports whether all values of a secret come from deploys of a project, which can send them again.
func IsSentOnlyBy(s api.Secret, project string) bool {
	foreign := func(v api.DeployedValue) bool { return v.Project != project || v.Overridden }
	return len(s.Values) > 0 && !slices.ContainsFunc(s.Values, foreign)
}

// tellRemoved prints that the named volume is removed, and on which nodes that deletes data. All has the volumes as they were before.
func tellRemoved(env *console.Env, name string, all []api.VolumeCopy) {
	var nodes []string
	for _, v := range all {
		if v.Name == name && !v.Adopted {
			nodes = append(nodes, v.NodeName)
		}
	}
	line := "Removed volume " + name
	if len(nodes) > 0 {
		line += " and its data on " + strings.Join(nodes, ", ")
	}
	env.Report().Notef("%s", line)
}

// tellWhatStays prints the data that outlive the named volume of a removed job: the host directory that backed it, and the volumes
// in all that hold its diverged data.
func tellWhatStays(env *console.Env, job api.Job, name string, all []api.VolumeCopy) {
	if i := slices.IndexFunc(job.Volumes, func(v api.Volume) bool { return v.Source == name && v.Directory() != "" }); i >= 0 {
		env.Report().Notef("Kept directory %s on the nodes where tasks used it", job.Volumes[i].Directory())
	}
	for _, v := range all {
		if strings.HasPrefix(v.Name, name+".") && len(v.Jobs) == 0 {
			env.Report().Notef("Kept volume %s on %s. To delete it with its data: orch volume rm %[1]s",
				v.Name, v.NodeName)
		}
	}
}
