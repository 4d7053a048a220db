package compose

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A project is all that a translation knows: what the files say, and what the cluster has.
type project struct {
	name   string
	file   *compose.Project // nil if there are no files, or they have errors
	unread error            // why file is nil
	byName bool             // the user has named the project and no file, and so means all its jobs, whatever a file here says

	jobs    []api.Job        // of this project
	volumes []api.VolumeCopy // of the cluster; read only if some are to be deleted
	secrets []api.Secret     // likewise
	nodes   []api.Node       // likewise
}

func (p *project) readJobs(ctx context.Context, c console.Client) error {
	all, err := c.Jobs(ctx)
	if err != nil {
		return fmt.Errorf("cannot find the jobs of %s: %w", p.name, err)
	}
	p.jobs = slices.DeleteFunc(all, func(j api.Job) bool { return j.Labels[api.LabelProject] != p.name })
	return nil
}

// enabled returns the services of the files, without those of a profile that is not asked for.
func (p *project) enabled() types.Services {
	if p.file == nil {
		return nil
	}
	return p.file.Services
}

// declared returns all services of the files.
func (p *project) declared() types.Services {
	if p.file == nil {
		return nil
	}
	return p.file.AllServices()
}

// isSet reports whether a variable such as COMPOSE_REMOVE_ORPHANS is true, in the environment or in .env.
func (p *project) isSet(variable string) bool {
	if p.file == nil {
		return false
	}
	set, _ := strconv.ParseBool(p.file.Environment[variable]) // anything else is false, as for docker compose
	return set
}

func (p *project) jobName(service string) string { return compose.JobName(p.name, service) }

// job returns the job of a service, and whether it is deployed.
func (p *project) job(service string) (api.Job, bool) {
	name := p.jobName(service)
	at := slices.IndexFunc(p.jobs, func(j api.Job) bool { return j.Name == name })
	if at < 0 {
		return api.Job{}, false
	}
	return p.jobs[at], true
}

// deployed returns the job of a service, or an error if it has none.
func (p *project) deployed(service string) (api.Job, error) {
	job, ok := p.job(service)
	if !ok {
		return job, api.Errorf(api.NotRunning, "the service %s is not running", service).
			WithHint("to start it, run: orch compose up -d %s", service)
	}
	return job, nil
}

// serviceOf returns the name of the service to which a job belongs. A step of pre_start belongs to the service that it precedes.
func (p *project) serviceOf(job api.Job) string {
	name := cmp.Or(job.Labels[api.LabelPreStartOf], job.Name)
	if deploy.IsOneOff(job) {
		name, _, _ = strings.CutLast(name, "-run-")
	}
	for service := range p.declared() {
		if p.jobName(service) == name {
			return service
		}
	}
	return strings.TrimPrefix(name, p.name+"-")
}

// checkServices returns an error if one of names is neither in the files nor deployed.
func (p *project) checkServices(names []string) error {
	known := slices.Collect(maps.Keys(p.declared()))
	for _, name := range names {
		if _, deployed := p.job(name); deployed || slices.Contains(known, name) {
			continue
		}
		for _, job := range p.jobs {
			known = append(known, p.serviceOf(job))
		}
		slices.Sort(known)
		return &exit.UsageError{Text: fmt.Sprintf("no such service: %.80s", name),
			Hint: fmt.Sprintf("services of %s: %s", p.name, cmp.Or(strings.Join(slices.Compact(known), ", "), "none"))}
	}
	return nil
}

// selected returns the jobs that a command for these services means: theirs or, if there are none, those of all enabled services.
// One-off commands are not among them.
func (p *project) selected(services []string) []api.Job {
	return filter(p.jobs, func(job api.Job) bool {
		service := p.serviceOf(job)
		_, enabled := p.enabled()[service]
		switch {
		case deploy.IsOneOff(job):
			return false
		case len(services) > 0:
			return slices.ContainsFunc(services, func(named string) bool { return p.jobName(named) == p.jobName(service) })
		}
		return enabled || p.byName
	})
}

// orphans returns the one-off commands, and the jobs whose services the files do not have.
func (p *project) orphans() []api.Job {
	return filter(p.jobs, func(job api.Job) bool {
		_, declared := p.declared()[p.serviceOf(job)]
		return deploy.IsOneOff(job) || !declared && !p.byName
	})
}

// withDependencies returns services, followed by all that they depend on.
func (p *project) withDependencies(services []string) []string {
	all := slices.Clone(services)
	for i := 0; i < len(all); i++ {
		for _, other := range slices.Sorted(maps.Keys(p.enabled()[all[i]].DependsOn)) {
			if _, enabled := p.enabled()[other]; enabled && !slices.Contains(all, other) {
				all = append(all, other)
			}
		}
	}
	return all
}

// inStartOrder returns the names of jobs in groups. The services of a group depend only on those of earlier ones.
func (p *project) inStartOrder(jobs []api.Job) (groups [][]string) {
	depths := map[string]int{}
	for _, job := range jobs {
		depth := p.depth(p.serviceOf(job), depths)
		for len(groups) <= depth {
			groups = append(groups, nil)
		}
		groups[depth] = append(groups[depth], job.Name)
	}
	return groups
}

// inStopOrder is the reverse of inStartOrder, so that a database outlasts its clients.
func (p *project) inStopOrder(jobs []api.Job) [][]string {
	groups := p.inStartOrder(jobs)
	slices.Reverse(groups)
	return groups
}

// depth returns the length of the longest chain of depends_on from a service, and remembers it in known.
func (p *project) depth(service string, known map[string]int) int {
	if _, ok := known[service]; !ok {
		known[service] = 0
		for other := range p.enabled()[service].DependsOn {
			known[service] = max(known[service], 1+p.depth(other, known))
		}
	}
	return known[service]
}

// keepsRunning reports whether job is meant to run until it is stopped, so that its health can be awaited.
func keepsRunning(job api.Job) bool { return job.Type != api.BatchJob }

// isStep reports whether job is a step of pre_start, which only a deploy runs.
func isStep(job api.Job) bool { return job.Labels[api.LabelPreStartOf] != "" }

func isStopped(job api.Job) bool { return job.Status != nil && job.Status.State == api.JobStopped }

// hasEnded reports whether no task of job runs, and none will start by itself.
func hasEnded(job api.Job) bool {
	if job.Status == nil || job.Schedule != "" {
		return isStopped(job)
	}
	return isStopped(job) || job.Status.State == api.JobComplete || job.Status.Over || job.Over()
}

func namesOf(jobs []api.Job) []string {
	return output.Texts(jobs, func(j api.Job) string { return j.Name })
}

// filter returns a new list of the items for which keep returns true.
func filter[T any](items []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !keep(item) })
}
