package check_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/check"
)

func TestTwoJobsAskForOnePort(t *testing.T) {
	https := []api.Port{{Target: 80, Published: 443, Mode: api.PortIngress}}
	s := check.Snapshot{Services: []api.NamedService{{Job: "wiki", Ingress: https}, {Job: "proxy"}, {Job: "old"}}}
	for name, state := range map[string]api.JobState{"wiki": api.JobRunning, "proxy": api.JobRunning, "old": api.JobStopped} {
		s.Jobs = append(s.Jobs, api.Job{Name: name, Replicas: 1, Ports: https, Status: &api.Status{State: state}})
	}
	found := slices.DeleteFunc(check.Compare(s), func(f check.Finding) bool { return f.Rule != "port" })
	if len(found) != 1 || found[0].Job != "proxy" || found[0].Kind != check.NotServed {
		t.Errorf("got %+v, want that only proxy lacks its port", found)
	}
}
