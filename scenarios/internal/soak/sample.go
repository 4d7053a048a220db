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

// copiesIn returns the running copies of a lab's tasks.
func copiesIn(ctx context.Context, lab *lab.Lab) ([]Copy, error) {
	seen, err := lab.Copies(ctx)
	all := make([]Copy, len(seen))
	for i, c := range seen {
		all[i] = copyOf(c)
	}
	return all, err
}

func copyOf(seen lab.Copy) Copy {
	c := Copy{Copy: seen}
	c.Env = nil // it would fill the reports, which print copies
	for _, v := range seen.Env {
		name, value, _ := strings.Cut(v, "=")
		switch name {
		case "ORCH_LIFE":
			c.Life = value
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
