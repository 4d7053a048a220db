package record_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime"
)

func TestDomainsOpenPortsOfTheNode(t *testing.T) {
	for name, tt := range map[string]struct {
		spec api.Job
		want string
	}{
		"the network of the node": {api.Job{Driver: "docker", HostNamespaces: []string{"network"}}, "8123"},
		"a process":               {api.Job{Driver: "process"}, "8123"},
		"a network of its own":    {api.Job{Driver: "docker"}, ""},
	} {
		tt.spec.Domains = []api.Domain{{Name: "a.lan", Port: 8123}, {Name: "b.lan"}, {Name: "c.lan", Port: 80}}
		if got := new(record.Assignment).OpenPortsOf(&record.Job{Spec: tt.spec}, &runtime.Container{}); got != tt.want {
			t.Errorf("%s: got the ports %q, want %q", name, got, tt.want)
		}
	}
}

func TestRollbackMayChangeThePortOfADomain(t *testing.T) {
	j := &record.Job{Spec: api.Job{Domains: []api.Domain{{Name: "a.lan"}}}, Rollback: &record.Rollback{}}
	a := &record.Assignment{DomainPort: 80, OpenPorts: "3000"}
	a.RequireDomains(j, &j.Spec, "80")
	if got := a.MissingPort(&j.Spec); got != 0 {
		t.Errorf("the version before misses port %d, want none", got)
	}
}
