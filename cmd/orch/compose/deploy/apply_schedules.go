package deploy

import (
	"slices"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// holdSchedules makes the rollout of each scheduled service wait for the rollouts that may migrate data, even without depends_on.
// After a failed migration, a schedule would otherwise run the new code on the old schema.
func (a *applier) holdSchedules() {
	if a.plan.purpose != toDeploy {
		return
	}

	migrations := filter(a.plan.Services, a.plan.mayMigrate)
	for _, s := range a.plan.Services {
		if s.Job.Schedule == "" {
			continue
		}

		schedule := a.rollouts[s.Name]
		schedule.After = slices.Clone(s.After) // the plan's conditions decide how services are watched
		for _, migration := range migrations {
			if !a.needs(migration.Name, s.Name) {
				schedule.After = append(schedule.After, compose.Condition{Service: migration.Name, Condition: compose.Ended})
			}
		}
	}
}

// mayMigrate reports whether the rollout of the service may run a migration.
func (p *plan) mayMigrate(s compose.Service) bool {
	job := s.Job
	if len(p.steps[job.Name]) > 0 {
		return true
	}
	if job.Schedule != "" {
		return false
	}

	// A migration that nobody awaits looks like a worker until it exits.
	mayExit := job.Restart.Policy != "always" && len(job.Ports) == 0 && len(job.Domains) == 0
	return p.hasDependent(s.Name, compose.Ended) || mayExit && !hasRunningTasks(p.stored[job.Name])
}

// needs reports whether the service is the other one, or its rollout waits for that, directly or not.
func (a *applier) needs(service, other string) bool {
	s := a.rollouts[service]
	if s == nil { // excluded by --no-deps
		return false
	}
	return service == other || slices.ContainsFunc(s.After, func(after compose.Condition) bool { return a.needs(after.Service, other) })
}
