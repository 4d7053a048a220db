package soak

import (
	"context"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// The variables with the resources that were reserved for a task.
const (
	cpusVar   = "LAB_CPUS"
	memoryVar = "LAB_MEMORY"
)

// instancesIn returns the running instances of a lab's tasks.
func instancesIn(ctx context.Context, lab *lab.Lab) ([]Instance, error) {
	seen, err := lab.Instances(ctx)
	all := make([]Instance, len(seen))
	for i, c := range seen {
		all[i] = instanceOf(c)
	}
	return all, err
}

func instanceOf(seen lab.Instance) Instance {
	c := Instance{Instance: seen}
	c.Env = nil // it would fill the reports, which print instances
	for _, v := range seen.Env {
		name, value, _ := strings.Cut(v, "=")
		switch name {
		case "ORCH_LIFE":
			c.Incarnation = value
		case specVar:
			c.Spec = value
		case cpusVar:
			c.Takes.CPUs, _ = api.ParseCPUs(value) // jobOf wrote it
		case memoryVar:
			c.Takes.Memory, _ = api.ParseBytes(value)
		}
	}
	return c
}
