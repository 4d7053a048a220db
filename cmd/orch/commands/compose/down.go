package compose

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// down has the flags of orch compose down.
type down struct {
	volumes, removeOrphans, yes bool
	stopTimeout                 seconds
}

func newDownCommand(s *session) *cobra.Command {
	d := &down{}
	cmd := &cobra.Command{
		Use:   "down [SERVICE...]",
		Short: "Remove the services, and keep their data",
		Long: `Remove the jobs of the services, like orch rm. Volumes (including anonymous volumes in the file),
their copies and secrets are kept for the next up. Services of inactive profiles are not removed.
Removing the last job deletes the project's releases, so down cannot be rolled back.

With -v, also delete the services' named and anonymous volumes, with their copies and history on all
nodes, and the secrets and configs that the project uploaded. This also works after an earlier down.
With -p and no -f, every volume created for the project is deleted. On a terminal, you are asked to
confirm. Deleted volumes can be restored for 24 hours: see orch volume restore.

These are never deleted: external and adopted volumes, volumes of other projects or from orch volume
create, mounted directories, and anything that other jobs use. With SERVICE, a volume is also kept if
another service of the file mounts it, even one that is down or in an inactive profile.`,
		Example: "  orch compose down\n  orch compose down -v --remove-orphans",
	}
	f := cmd.Flags()
	f.BoolVarP(&d.volumes, "volumes", "v", false, "also delete the volumes, with all data")
	f.BoolVar(&d.removeOrphans, "remove-orphans", false,
		"also remove one-off commands, and services that are no longer in the Compose file")
	f.BoolVarP(&d.yes, "yes", "y", false, "do not ask before volumes are deleted")
	stopTimeoutFlag(f, &d.stopTimeout)
	ignore(f, "rmi=", "nodes remove unused images automatically")
	cli.AliasFlags(cmd, map[string]string{"volume": "volumes"})
	return s.command(cmd, func(cmd *cobra.Command, services []string) error {
		p, err := s.readOwn(cmd, services)
		if err == nil && d.volumes {
			err = s.readData(cmd, p)
		}
		if err != nil {
			return err
		}
		sc, err := d.translate(p, services)
		if err != nil {
			return err
		}
		if err := s.confirmRemoved(cmd, p, sc); err != nil {
			return err
		}

		// Whoever can still decide against the deletion learns now whether it is final.
		asks := sc.question != "" && s.env.IsTerminal(s.env.Stdin)
		if len(sc.deletes) > 0 && (s.dryRun || asks) {
			err := cli.WithClient(s.env, cmd, func(ctx context.Context, c console.Client) error {
				for _, name := range sc.deletes {
					deletion := preview.PlanDeletion(ctx, c, name)
					if s.dryRun {
						deletion.Preview(sc.report(), preview.Named(p.volumes, name))
					} else {
						deletion.Warn(sc.report(), preview.Named(p.volumes, name))
					}
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
		return s.play(cmd.Context(), cmd, sc)
	})
}

// confirmRemoved fails if a script has nothing to remove, but an earlier removal in the project is on no disk yet.
func (s *session) confirmRemoved(cmd *cobra.Command, p *project, sc script) error {
	if len(sc.steps) > 0 || s.dryRun {
		return nil
	}

	// The unlock of a deploy that does not exist changes nothing, and waits for the project's removals.
	return cli.WithTimeout(s.env, cmd, func(ctx context.Context, c console.Client) error {
		if _, err := c.LockProject(ctx, p.name, api.LockRequest{Deploy: rand.Text(), Action: api.LockGiveUp}); err != nil {
			return fmt.Errorf("cannot confirm the removal in project %s: %w", p.name, err)
		}
		return nil
	})
}

// readData adds the volumes, secrets and nodes of the cluster to p.
func (s *session) readData(cmd *cobra.Command, p *project) error {
	return cli.WithTimeout(s.env, cmd, func(ctx context.Context, c console.Client) (err error) {
		p.volumes, err = preview.VolumesForRemoval(ctx, s.env.Report(), c)
		if err == nil {
			p.secrets, err = c.Secrets(ctx)
		}
		if err == nil {
			p.nodes, err = c.Nodes(ctx)
		}
		if err != nil {
			return fmt.Errorf("cannot list the data of %s (nothing was changed): %w", p.name, err)
		}
		return nil
	})
}

func (d *down) translate(p *project, services []string) (sc script, _ error) {
	jobs := p.selected(services)
	switch orphans := p.orphans(); {
	case d.removeOrphans || p.isSet("COMPOSE_REMOVE_ORPHANS"):
		jobs = append(jobs, filter(orphans, func(j api.Job) bool { return !slices.Contains(namesOf(jobs), j.Name) })...)
	case len(orphans) > 0 && len(services) == 0 && !p.isSet("COMPOSE_IGNORE_ORPHANS"):
		sc.report().Notef("Skipped, not in the Compose file: %s. To remove, use --remove-orphans", strings.Join(namesOf(orphans), ", "))
	}

	if len(services) == 0 {
		noteOtherProfiles(&sc, p, slices.Concat(jobs, p.orphans()))
	}
	if d.stopTimeout.given {
		sc.add(stopStep{timeout: d.stopTimeout}, p.inStopOrder(jobs)...)
	}

	sc.add(removeStep{}, p.inStopOrder(jobs)...)
	if d.volumes {
		d.deleteData(&sc, p, services, jobs)
	}

	if len(sc.steps) == 0 {
		sc.report().Notef("Nothing to remove in project %s", p.name)
	}
	return sc, nil
}

// noteOtherProfiles names the jobs of p that are not among known, which are those of profiles that are not asked for.
func noteOtherProfiles(sc *script, p *project, known []api.Job) {
	others := filter(namesOf(p.jobs), func(name string) bool { return !slices.Contains(namesOf(known), name) })
	if len(others) > 0 {
		sc.report().Notef("Skipped, in another profile: %s. To remove: orch compose --profile '*' down", strings.Join(others, ", "))
	}
}

// deleteData adds to sc the removal of the volumes and secrets that go with these services and jobs.
func (d *down) deleteData(sc *script, p *project, services []string, jobs []api.Job) {
	removed := namesOf(jobs)
	stays := func(job string) bool { return !slices.Contains(removed, job) }
	var volumes []string
	removal := p.removal(services, jobs)
	for _, v := range removal.Decide(p.volumes) {
		switch v.Fate {
		case preview.Deleted:
			if others := p.otherUsersOf(v.Name, services); len(others) > 0 {
				sc.report().Warnf("volume %s is kept: the Compose file also gives it to %s. To delete it: orch volume rm %[1]s",
					v.Name, strings.Join(others, ", "))
				continue
			}
			volumes = append(volumes, v.Name)
			sc.results = append(sc.results, p.describeRemoval(v.Name))
		case preview.KeptExternal, preview.KeptDirectory: // nobody expects down to delete these
		default:
			sc.report().Warnf("%s", v.WhyKept())
		}
	}

	subject := p.name
	if origins := p.otherOrigins(volumes); origins != "" {
		sc.report().Warnf("the volumes of %s hold the data of a project that was deployed from %s, not from this directory",
			p.name, origins)
		subject += " (deployed from " + origins + ")"
	}

	sc.deletes = volumes
	sc.add(removeVolumesStep{}, volumes)
	if len(volumes) > 0 && !d.yes {
		sc.question = fmt.Sprintf("Delete %s of %s from the cluster, with all data and copies: %s?",
			output.Count(len(volumes), "volume"), subject, strings.Join(volumes, ", "))
	}

	if len(services) == 0 {
		secrets := filter(p.secrets, func(s api.Secret) bool {
			return jobops.IsSentOnlyBy(s, p.name) && !slices.ContainsFunc(s.Jobs, stays) && !p.isExternalValue(s.Name)
		})
		sc.add(removeSecretsStep{}, output.Texts(secrets, func(s api.Secret) string { return s.Name }))
	}
}

// otherUsersOf returns the services of the files that mount a volume, besides the named ones. No name stands for all services.
func (p *project) otherUsersOf(volume string, named []string) []string {
	if p.file == nil {
		return nil
	}
	return filter(p.file.UsersOf(volume), func(service string) bool { return !cli.Matches(named, service) })
}

// otherOrigins lists where the named volumes and the jobs of p were deployed from, if that is not the command's own directory.
func (p *project) otherOrigins(volumes []string) string {
	var known []string
	for _, v := range p.volumes {
		if slices.Contains(volumes, v.Name) {
			known = append(known, v.DeployedFrom)
		}
	}
	if len(known) == 0 {
		return ""
	}
	for _, job := range p.jobs {
		known = append(known, job.Labels[api.LabelOrigin])
	}
	return strings.Join(deploy.OtherOrigins(p.file, known), ", ")
}

// describeRemoval says that the named volume is removed, and which nodes still have its data since they are away.
func (p *project) describeRemoval(name string) string {
	var text strings.Builder
	text.WriteString("Removed volume " + name)
	for _, v := range p.volumes {
		isAway := func(n api.Node) bool { return n.ID == v.Node && n.Status == api.NodeFailed }
		if v.Name == name && !v.Adopted && slices.ContainsFunc(p.nodes, isAway) {
			text.WriteString("; " + v.NodeName + " is unreachable and will delete its data when it is back")
		}
	}
	return text.String()
}

// removal describes the removal of jobs with the volumes of these services, or of all enabled ones if there are none.
func (p *project) removal(services []string, jobs []api.Job) preview.Removal {
	r := preview.Removal{
		Jobs: jobs, All: p.jobs, Project: p.name, Whole: p.byName && len(services) == 0,
		OnlyDeclared: !p.byName, KeepsDirectories: true,
	}
	if p.file == nil {
		return r
	}

	for _, declared := range p.file.Volumes {
		if declared.External {
			r.External = append(r.External, declared.Name)
		}
	}
	for _, s := range compose.Make(p.file).Services {
		if cli.Matches(services, cmp.Or(s.StepOf, s.Name)) {
			r.Declared = append(r.Declared, filter(mountsOf(s.Job), p.declares)...)
			r.Declared = append(r.Declared, p.file.SharedNames(s.Name)...)
		}
	}
	return r
}

// mountsOf returns the named volumes of all tasks of job.
func mountsOf(job api.Job) (mounts []api.Volume) {
	for index := range max(1, job.MaxTasks()) {
		mounts = append(mounts, job.NamedVolumes(index)...)
	}
	return mounts
}

// declares reports whether the files declare the volume of a mount for this project. They do not declare the named volume that stands
// for a mounted directory with copies.
func (p *project) declares(m api.Volume) bool {
	for key, declared := range p.file.Volumes {
		if declared.Name == m.Source {
			// -p need not mean the file in this directory, so a volume with a name of its own may be another project's.
			hasOwnName := declared.Name != p.name+"_"+key
			return !p.byName || !hasOwnName
		}
	}
	return m.Directory() == ""
}

// isExternalValue reports whether the files call a secret or config of that name external.
func (p *project) isExternalValue(name string) bool {
	if p.file == nil {
		return false
	}

	for _, s := range p.file.Secrets {
		if s.Name == name && s.External {
			return true
		}
	}

	for _, c := range p.file.Configs {
		if c.Name == name && c.External {
			return true
		}
	}
	return false
}

// remove has the flags of orch compose rm.
type remove struct{ stop, volumes bool }

func newRemoveCommand(s *session) *cobra.Command {
	r := &remove{}
	cmd := &cobra.Command{
		Use:   "rm [SERVICE...]",
		Short: "Remove stopped services",
		Long: `Remove the jobs of stopped or exited services, without confirmation. With -v, also delete their
anonymous volumes, which can be restored for 24 hours: see orch volume restore.`,
		Example: "  orch compose rm -fs web",
	}
	f := cmd.Flags()
	f.BoolVarP(&r.stop, "stop", "s", false, "also stop and remove running services")
	f.BoolVarP(&r.volumes, "volumes", "v", false, "also delete the anonymous volumes")
	cosmetic(f, "force,f", "all,a")
	return s.translated(cmd, func(p *project, services []string) (script, error) {
		if r.volumes {
			if err := s.readData(cmd, p); err != nil {
				return script{}, err
			}
		}

		sc, err := r.translate(p, services)
		if err != nil {
			return sc, err
		}
		return sc, s.confirmRemoved(cmd, p, sc)
	})
}

func (r *remove) translate(p *project, services []string) (sc script, _ error) {
	goes := func(job api.Job) bool {
		service, _ := p.job(p.serviceOf(job)) // a step goes with its service
		return r.stop || hasEnded(service)
	}
	jobs := filter(p.selected(services), goes)
	sc.add(removeStep{}, p.inStopOrder(jobs)...)

	if r.volumes {
		if err := p.deleteAnonymous(&sc, services, jobs); err != nil {
			return sc, err
		}
	}
	if len(sc.steps) == 0 {
		sc.report().Notef("No stopped services to remove")
	}
	return sc, nil
}

// deleteAnonymous adds to sc the removal of the anonymous volumes of jobs, and of those that down has kept for services without a job.
func (p *project) deleteAnonymous(sc *script, named []string, jobs []api.Job) error {
	services := filter(slices.Sorted(maps.Keys(p.enabled())), func(service string) bool {
		job, deployed := p.job(service)
		return cli.Matches(named, service) && (!deployed || slices.Contains(namesOf(jobs), job.Name))
	})
	stale, err := deploy.AnonymousVolumes(p.file, services, preview.Removal{Jobs: jobs, All: p.jobs, Project: p.name}, p.volumes)
	if err != nil {
		return err
	}

	volumes := output.Texts(stale, func(v preview.Verdict) string { return v.Name })
	sc.add(removeVolumesStep{}, volumes)
	sc.results = output.Texts(volumes, p.describeRemoval)
	return nil
}
