package sim

import (
	"math/rand/v2"

	"github.com/exitae337/orchestergo/api"
)

// The jobs of the scripts about the queue. Tasks of the batch jobs end after a few seconds.
const (
	jobEarly   = "batch-early"   // fills the cluster
	jobLarge   = "batch-large"   // takes a whole node
	jobLate    = "batch-late"    // a backlog that outlasts the run's faults
	jobProject = "batch-project" // a backlog of another project
	jobMail    = "mail"          // a service with one large task
)

// queueSpec gives the jobs of this file their specifications.
func queueSpec(j *api.Job) {
	switch j.Name {
	case jobLarge:
		j.Resources.CPUs = 4000
	case jobProject:
		j.Labels = map[string]string{api.LabelProject: "other"}
	case jobMail:
		j.Resources.CPUs *= 2
	}

	if isQueued(j.Name) {
		j.Type = api.BatchJob
		j.Restart.Policy = "on-failure"
	}
}

func isQueued(job string) bool {
	return job == jobEarly || job == jobLarge || job == jobLate || job == jobProject
}

// quietQueue begins the plan of a script about the queue.
func quietQueue(p *Plan, rng *rand.Rand) {
	p.Nodes = 2 + rng.IntN(2)
	p.noise = noise{}
	p.promises = promises{noCrashes: true}
}

// wantOvertakenRarely is a step that checks that no task of the step's job waits while the tasks of jobLate, which rank below it, keep
// starting. Tasks that start on the nodes that are not reserved for it are expected, so the check comes after several task lifetimes.
func wantOvertakenRarely(s *Sim, _ *host, st Step) {
	if s.startsOf[st.Job] == 0 {
		s.violate("overtaken", "%s has not started, while %d tasks of %s have", st.Job, s.startsOf[jobLate], jobLate)
	}
}
