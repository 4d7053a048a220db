package compose

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/compose-spec/compose-go/v2/graph"
	"github.com/compose-spec/compose-go/v2/types"
)

// LabelManual is "false" on a job that the Compose file allows to run only by its schedule.
const LabelManual = "orch.manual"

// enable leaves in p.Services what s asks for, with a service for each top-level job among that.
func (p *Project) enable(s Source) (err error) {
	if err := p.deriveJobs(); err != nil {
		return err
	}
	p.Project, err = p.WithProfiles(p.Profiles)
	if err == nil {
		p.Project, err = p.WithServicesEnabled(s.Services...)
	}
	if err != nil || len(p.derived) == 0 {
		return err
	}
	if err := graph.CheckCycle(p.Project); err != nil {
		return err
	}
	return p.dropManualJobs(s)
}

// deriveJobs replaces each top-level job by a service whose runs are not repeated after a failure. One with several schedules becomes a
// service for each.
func (p *Project) deriveJobs() error {
	jobs := p.AllJobs()
	p.Jobs, p.DisabledJobs = nil, nil
	for _, name := range sorted(jobs) {
		j := jobs[name]
		if j.Triggers == nil {
			return fmt.Errorf("jobs.%s has no triggers: add manual: true or a schedule", name)
		}
		for i := range max(1, len(j.Triggers.Schedule)) {
			s := types.ServiceConfig{
				Name: numbered(name, i), Profiles: j.Profiles, ContainerSpec: j.ContainerSpec, WorkloadSpec: j.WorkloadSpec,
				Restart: "no", Deploy: &types.DeployConfig{Mode: "replicated-job"}, Extensions: types.Extensions{},
			}
			maps.Copy(s.Extensions, j.Extensions)
			if len(j.Triggers.Schedule) > 0 {
				s.Restart = "" // as with x-orch-schedule, the node tries each run once
				s.Extensions["x-orch-schedule"] = j.Triggers.Schedule[i].Cron
				s.Extensions["x-orch-time-zone"] = j.Triggers.Schedule[i].Timezone
			}
			d := derivation{path: []string{"jobs", name}, triggers: j.Triggers}
			if i > 0 {
				d.parent = name
			}
			if err := p.derive(s, d); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropManualJobs removes the jobs without a schedule from the project, except those that a one-off command needs.
func (p *Project) dropManualJobs(s Source) error {
	m := maker{Project: p}
	for _, name := range sorted(p.derived) {
		isNeeded := s.OneOff && slices.ContainsFunc(s.Services, func(named string) bool { return m.dependsOn(named, name) })
		switch {
		case len(p.derived[name].triggers.Schedule) > 0, isNeeded:
		case slices.Contains(s.Services, name):
			return fmt.Errorf("job %s has no schedule; to start it, run: orch run --like %[1]s", name)
		default:
			p.manualJobs[name] = p.AllServices()[name]
			delete(p.Services, name)
			delete(p.DisabledServices, name)
		}
	}
	return nil
}

// finishJob completes the job for a top-level job with these triggers, and refuses what its schedules do not do.
func (p part) finishJob(t *types.TriggerConfig) {
	p.made.IsJob = true
	if t.Manual != nil && !*t.Manual {
		p.job.Labels[LabelManual] = "false"
	}
	for i, s := range t.Schedule {
		at := func(key string) []string { return p.at("triggers", "schedule", strconv.Itoa(i), key) }
		if s.Cron == "" {
			p.refuse(at("cron"), "the schedule is empty: expected a cron expression such as 0 3 * * *")
		}
		if s.Concurrency == "queue" {
			p.refuse(at("concurrency"), "not supported: a run is skipped if the previous run is still active")
		}
		if s.MissedFires == "skip" {
			p.refuse(at("missed_fires"), "not supported: if runs were missed because no node was up, the latest one is run late")
		}
	}
}

// warnOfScheduledDependencies warns of each job or scheduled service that a scheduled service depends on.
func (p part) warnOfScheduledDependencies() {
	if p.job.Schedule == "" {
		return
	}

	for _, name := range sorted(p.DependsOn) {
		other := part{maker: p.maker, ServiceConfig: p.Services[name]}
		if p.derived[name].triggers != nil || len(other.extension("x-orch-schedule")) > 0 {
			p.warn(p.at("depends_on", name), "ignored for scheduled runs: they do not start other jobs")
		}
	}
}
