package compose

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// sorted returns the keys of a map in order.
func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// part makes the job for one service of a project. Its methods read the keys of the embedded ServiceConfig, write the job, and
// report warnings and refusals to the embedded maker.
type part struct {
	*maker
	types.ServiceConfig
	made *Service // the result
	job  *api.Job // the job of made
}

// at returns the path in the Compose file of the value that keys name below the service: services, NAME, keys.
func (p part) at(keys ...string) []string { return append([]string{"services", p.Name}, keys...) }

// service makes the job for the service c, and adds to the plan what is to warn of or to refuse. The order of its steps is the
// order of these findings, and later steps read what earlier ones have set.
func (m *maker) service(c types.ServiceConfig) Service {
	c.NetworkMode = m.networkMode(c)
	if c.NetworkMode == "none" && len(c.Ports) > 0 {
		m.warn([]string{"services", c.Name, "ports"}, "ignored: ports are unreachable with network_mode none")
		c.Ports = nil
	}
	s := Service{Name: c.Name, Job: api.NewJob(), Build: c.Build}
	p := part{m, c, &s, &s.Job}
	s.Job.Name = JobName(m.Name, c.Name)
	s.Job.Image = c.Image
	if c.Build != nil && c.Image == "" {
		s.Job.Image = s.Job.Name
	}
	p.labels()
	for _, name := range sorted(c.DependsOn) {
		if _, enabled := m.Services[name]; enabled {
			s.After = append(s.After, Condition{name, c.DependsOn[name].Condition})
		}
	}
	if c.Build != nil {
		p.buildInputs()
		if m.noBuild {
			p.refuse(p.at("build"), "the service must specify an image when builds are disabled")
		}
	}
	p.typeAndSchedule()
	p.restartPolicy()
	p.autoscale()
	p.environment()
	p.pullPolicy()
	for _, k := range keys {
		if k.set != nil {
			k.set(p)
		}
	}
	p.confinement()
	p.gpus()
	p.resources()
	p.placement()
	p.ports()
	p.exposeUDP()
	p.mounts()
	p.copyTimes()
	p.secrets()
	p.checkEngineClient()
	p.finishDerived()
	p.warnOfScheduledDependencies()
	p.validate()
	return s
}

// labels sets the labels of the job: its project, and those below deploy.labels. It warns of and leaves out those that break
// the rules for labels of jobs, which are stricter than for containers.
func (p part) labels() {
	p.job.Labels = map[string]string{api.LabelProject: p.Project.Name}
	if p.Deploy == nil {
		return
	}
	for _, key := range sorted(p.Deploy.Labels) {
		at := p.at("deploy", "labels", key)
		value := p.Deploy.Labels[key]
		name, _, err := api.ParseLabel(key + "=" + value)
		switch {
		case strings.HasPrefix(key, "traefik."):
			p.warn(p.at("deploy", "labels"), "Traefik only reads container labels; move these from deploy.labels to labels")
		case err != nil:
			p.warn(at, "ignored: %s", err)
		case name != key:
			p.warn(at, "ignored: a label key cannot contain =")
		}
		if err == nil && name == key && key != api.LabelProject {
			p.job.Labels[key] = value
		}
	}
}

// typeAndSchedule sets the type of the job, its number of tasks and its schedule.
func (p part) typeAndSchedule() {
	p.job.Replicas = p.GetScale()
	if d := p.Deploy; d != nil {
		switch d.Mode {
		case "", "replicated":
		case "global":
			p.job.Type = api.GlobalJob
		case "replicated-job":
			p.job.Type = api.BatchJob
		default:
			p.refuse(p.at("deploy", "mode"), "%s is not supported: expected replicated, global or replicated-job", d.Mode)
		}
	}
	if at := p.extension("x-orch-schedule"); len(at) > 0 {
		p.job.Schedule = strings.Join(at, ",")
		p.job.TimeZone = cmp.Or(strings.Join(p.extension("x-orch-time-zone"), ","), p.ownTimeZone())
		if p.job.Type == api.ServiceJob {
			p.job.Type = api.BatchJob
		}
	}
}

// ownTimeZone returns the time zone that the service's variable TZ names, by which a cron inside its container would run. It returns ""
// for UTC, and for a value that is no name of a zone.
func (p part) ownTimeZone() string {
	value := p.Environment["TZ"]
	if value == nil {
		return ""
	}

	name := strings.TrimPrefix(*value, ":")
	if _, err := time.LoadLocation(name); err != nil || slices.Contains([]string{"Local", "UTC", "Etc/UTC"}, name) {
		return ""
	}
	return name
}

// RestartsWith returns the dependencies after whose replacement a deploy restarts the named service. That leaves out the owner of its
// network, since the nodes restart a sidecar themselves.
func (p *Project) RestartsWith(service string) []string {
	s := p.Services[service]
	return slices.DeleteFunc(sorted(s.DependsOn), func(other string) bool {
		return !s.DependsOn[other].Restart || s.NetworkMode == types.ServicePrefix+other
	})
}

// maxRestartDelay is the longest restart_policy.delay that may be ignored. A longer one is meant as a schedule.
const maxRestartDelay = 5 * time.Minute

// restartPolicy sets whether and how often the job's tasks are restarted. The job has its type and schedule by then.
func (p part) restartPolicy() {
	policy, attempts, _ := strings.Cut(p.Restart, ":")
	if p.Deploy != nil && p.Deploy.RestartPolicy != nil {
		r := p.Deploy.RestartPolicy
		policy = map[string]string{"any": "always", "none": "no"}[r.Condition]
		policy = cmp.Or(policy, r.Condition, "on-failure")
		if r.MaxAttempts != nil {
			attempts = strconv.FormatUint(*r.MaxAttempts, 10)
		}
		if r.Delay != nil && time.Duration(*r.Delay) > maxRestartDelay {
			p.refuse(p.at("deploy", "restart_policy", "delay"),
				"not supported: a task restarts within five minutes. To run it at intervals, use x-orch-schedule")
		}
	}

	switch policy {
	case "no", "on-failure":
		p.job.Restart.Policy = policy
	case "": // a program that has done its work stays ended, as with Docker; one that fails is started again
		p.job.Restart.Policy = "on-failure"
		if p.awaited(p.Name) && p.job.Schedule == "" {
			p.tryOnce()
		} else if p.Deploy == nil && p.job.Type == api.ServiceJob {
			p.tryOnceUntilItWorks()
		}
	case "always", "unless-stopped":
		if p.awaited(p.Name) { // else it would never be said to have ended
			p.job.Restart.Policy = "on-failure"
		}
	default:
		p.refuse(p.at("restart"), "invalid restart policy %q: expected always, unless-stopped, on-failure or no", policy)
	}

	if attempts != "" {
		n, err := strconv.Atoi(attempts)
		if err != nil {
			p.refuse(p.at("restart"), "%q is not a number of restarts", attempts)
		}
		if n > 0 { // 0 is no limit
			p.job.MaxRestarts = min(n, api.MaxRestartCount)
			p.job.Restart.Attempts = p.job.MaxRestarts
		}
	}
}

// tryOnce keeps a failed task from running again, since a migration would repeat on its own partial result. A batch job gets one
// attempt, because its policy "no" would also rule out a new start after the loss of a node.
func (p part) tryOnce() {
	if p.job.Type == api.BatchJob {
		p.job.MaxAttempts = 1
		return
	}
	p.job.Restart.Policy = "no"
}

// tryOnceUntilItWorks sets [api.LabelTryOnce], unless the service is stored with the same policy but without the label. A deploy of an
// unchanged file must not change such a job.
func (p part) tryOnceUntilItWorks() {
	stored := p.deployed.Jobs[p.job.Name]
	hasSamePolicy := stored.Restart == p.job.Restart && stored.MaxRestarts == 0
	if !hasSamePolicy || stored.Labels[api.LabelTryOnce] != "" {
		p.job.Labels[api.LabelTryOnce] = "true"
	}
}

// swarmTemplate matches the templates that Docker Swarm fills in and orch does not, such as {{.Node.Hostname}}.
var swarmTemplate = regexp.MustCompile(`\{\{ *\.(Node|Service|Task)\.`)

// entrypoint sets the entry point of the job. An empty one in the file removes that of the image.
func (p part) entrypoint() {
	if p.Entrypoint != nil {
		p.job.Entrypoint = p.Entrypoint
		if len(p.Entrypoint) == 0 {
			p.job.Entrypoint = []string{""}
		}
	}
}

// environment sets the variables of the job, and warns of templates of Swarm in their values.
func (p part) environment() {
	for _, name := range sorted(p.Environment) {
		value := p.Environment[name]
		if value == nil { // it is not set here either
			p.job.UnsetEnv = append(p.job.UnsetEnv, name)
			continue
		}
		if swarmTemplate.MatchString(*value) {
			p.warn(p.at("environment", name),
				"%s is used literally: templates are not supported; use the variables ORCH_NODE, ORCH_JOB and ORCH_INDEX", *value)
		}
		p.job.Env[name] = *value
	}
}

// stopGracePeriod sets how long a task has to stop, if the file says it.
func (p part) stopGracePeriod() {
	if p.StopGracePeriod != nil {
		p.job.StopTimeout = api.Duration(*p.StopGracePeriod)
	}
}

// pullPolicy sets when the image is pulled.
func (p part) pullPolicy() {
	policy, _, err := p.GetPullPolicy()
	switch {
	case err != nil:
		p.refuse(p.at("pull_policy"), "%s", err)
	case policy == types.PullPolicyNever, p.Build != nil: // the registry does not have it
		p.job.Pull = "never"
	case policy == types.PullPolicyAlways, policy == types.PullPolicyRefresh:
		p.job.Pull = "always"
		p.made.PullsPeriodically = policy == types.PullPolicyRefresh
	case policy == types.PullPolicyBuild:
		p.refuse(p.at("pull_policy"), "this policy requires a build section")
	}
}

// platform constrains the job to machines with the operating system and architecture of the key platform.
func (p part) platform() {
	p.made.Platform = p.Platform
	p.job.Constraints = append(p.job.Constraints, Platform(p.Platform)...)
}

// healthcheck sets the health check of the job, if the service has one.
func (p part) healthcheck() {
	h := p.HealthCheck
	if h == nil {
		return
	}
	to := &p.job.Healthcheck
	if h.Disable || slices.Equal(h.Test, []string{"NONE"}) {
		to.Disable = true
		return
	}
	to.Test = h.Test
	for _, d := range []struct {
		from *types.Duration
		to   *api.Duration
	}{{h.Interval, &to.Interval}, {h.Timeout, &to.Timeout}, {h.StartPeriod, &to.StartPeriod}} {
		if d.from != nil {
			*d.to = api.Duration(*d.from)
		}
	}
	if h.Retries != nil {
		to.Retries = int(min(*h.Retries, 1000))
	}
}
