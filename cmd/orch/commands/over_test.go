package commands_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// An at-most-once job is over when its last task has ended, however that happens, and a wait for it ends no sooner.
func TestAtMostOnceJobIsOver(t *testing.T) {
	for name, tt := range map[string]struct {
		program  fake.Behaviour
		replicas int
		end      func(*releaseRig)
	}{
		"it fails":                    {program: fake.Behaviour{Ends: true, RunFor: 10 * time.Second, ExitCode: 7}, replicas: 1},
		"one fails while others wait": {program: fake.Behaviour{Ends: true, RunFor: 10 * time.Second, ExitCode: 7}, replicas: 5},
		"its node dies":               {replicas: 1, end: func(r *releaseRig) { r.Crash(r.OwnerOf("pay.0")) }},
	} {
		t.Run(name, func(t *testing.T) {
			withReleases(t, 3, "", func(t *testing.T, r *releaseRig) {
				asked := r.Nodes[0]
				r.Did(asked.Agent.CordonNode(t.Context(), asked.Name))
				r.Script(tt.program)
				job := peertest.Container("pay", "app:1", tt.replicas)
				job.Type, job.Restart.Policy, job.Resources.CPUs = api.BatchJob, "no", peertest.EightCPUs.CPUs
				r.Did(asked.Agent.Submit(t.Context(), job, api.WriteOptions{}))
				r.Pass(5 * time.Second)
				r.wantWords("inspect --format {{.Status.Over}} pay", "false")

				if tt.end != nil {
					tt.end(r)
				}
				got, reached, err := asked.Agent.WaitJob(t.Context(), "pay", api.GoalComplete)
				testkit.Must(t, err)
				if reached || !got.Status.Over || got.Status.Failed != tt.replicas {
					t.Errorf("got reached %t and %+v, want a job that is over with %d failed tasks", reached, *got.Status, tt.replicas)
				}
				r.wantWords("inspect --format {{.Status.Over}} pay", "true")
				r.wantWords("inspect --format {{.Over}} pay.0", "true")
				r.do("wait --for complete pay", exit.Failed)
			})
		})
	}
}
