package placement_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/placement"
)

// service returns a service of the project shop that mounts the named volumes.
func service(name string, volumes ...string) compose.Service {
	s := compose.Service{Name: name, Job: api.NewJob()}
	s.Job.Name, s.Job.Image = "shop-"+name, "x"
	for _, v := range volumes {
		s.Job.Volumes = append(s.Job.Volumes, api.Volume{Type: "volume", Source: v, Target: "/" + v})
	}
	return s
}

// No volume is mounted by all three services, so both are created on the node that wins the auction. If that fails, constraints
// hold the three there, and the fourth service stays free.
func TestColocateAChainOfVolumes(t *testing.T) {
	plan := compose.Plan{Project: "shop", Services: []compose.Service{
		service("a", "one"), service("b", "two"), service("c", "one", "two"), service("free"),
	}}
	p := &placement.Planner{Plan: &plan}
	create, err := p.Colocate(p.GroupsWithVolumes(), placement.Cluster{}, func(api.Job) api.NodeID { return "n2" })
	if err != nil || len(create) != 1 || create[0].Node != "n2" || len(create[0].Volumes) != 2 {
		t.Fatalf("Colocate = %+v, %v; want two volumes on n2", create, err)
	}
	p.ColocateWithoutVolumes(create[0])
	var got []api.NodeID
	for _, s := range plan.Services {
		got = append(got, placement.NodeOf(s.Job.Constraints))
	}
	if want := []api.NodeID{"n2", "n2", "n2", ""}; !slices.Equal(got, want) {
		t.Errorf("the services are constrained to %q, want %q", got, want)
	}
}
