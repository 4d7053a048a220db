package trace_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/trace"
)

func TestCheckSize(t *testing.T) {
	half := trace.Node{Has: api.Resources{CPUs: 8000, Memory: trace.MaxTasks / 2 << 20}}
	task := func(cpus api.CPUs, memory api.Bytes) trace.Task {
		return trace.Task{Needs: api.Resources{CPUs: cpus, Memory: memory}}
	}

	for name, c := range map[string]struct {
		tasks   []trace.Task
		refused bool
	}{
		"at the limit":                     {[]trace.Task{task(0, 1<<20)}, false},
		"memory without a unit":            {[]trace.Task{task(0, 512)}, true},
		"a tiny task fills what is left":   {[]trace.Task{task(1000, 1<<30), task(0, 512)}, true},
		"CPUs bound tasks with tiny needs": {[]trace.Task{task(100, 512)}, false},
		"a task that needs nothing":        {[]trace.Task{task(0, 0)}, false},
	} {
		err := trace.CheckSize([]trace.Node{half, half}, c.tasks)
		if got := err != nil; got != c.refused {
			t.Errorf("%s: got %v, want a refusal: %t", name, err, c.refused)
		}
	}
}
