package docker_test

import (
	"testing"
)

// An engine lists each GPU by its number and by its id, and all of them together.
func TestGPUs(t *testing.T) {
	for devices, want := range map[string]int{
		`[]`: 0,
		`[{"ID":"nvidia.com/gpu=0"},{"ID":"nvidia.com/gpu=1"},{"ID":"nvidia.com/gpu=GPU-3a"},{"ID":"nvidia.com/gpu=GPU-4b"},{"ID":"nvidia.com/gpu=all"}]`: 2,
		`[{"ID":"amd.com/gpu=0"},{"ID":"vendor.com/nic=0"}]`: 1,
	} {
		f := newFake(t)
		f.devices = devices
		if got, err := f.driver(t).GPUs(t.Context()); got != want || err != nil {
			t.Errorf("with %s there are %d GPUs (%v), want %d", devices, got, err, want)
		}
	}
}
