package agent

import (
	"cmp"
	"context"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/util/hostlimits"
)

// detectCapacity sets the CPUs and the memory that the user has not specified to what tasks can really use. The drivers must be open.
func (a *agent) detectCapacity(ctx context.Context) error {
	if a.Capacity.CPUs != 0 && a.Capacity.Memory != 0 {
		return nil
	}

	machine, err := machineResources()
	if err != nil {
		return fmt.Errorf("failed to detect the host's resources: %w (set --cpus and --memory)", err)
	}

	// A node has one capacity for all drivers, and its containers decide. Only processes share the agent's limits.
	var limits hostlimits.Limits
	if engine, ok := a.drivers["docker"].(*docker.Driver); ok {
		limits = engine.Limits(ctx)
	} else {
		whole := hostlimits.Limits{MilliCPUs: int64(machine.CPUs), Memory: int64(machine.Memory)}
		limits = whole.Within(hostlimits.This().OfSelf())
	}

	a.Capacity.CPUs = cmp.Or(a.Capacity.CPUs, api.CPUs(limits.MilliCPUs), machine.CPUs)
	a.Capacity.Memory = cmp.Or(a.Capacity.Memory, api.Bytes(limits.Memory), machine.Memory)
	return nil
}
