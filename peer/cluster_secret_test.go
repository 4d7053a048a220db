package peer_test

import (
	"bytes"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

// A task gets the value of its secret wherever it runs, and is replaced when the value changes. No node
// has the value in its table.
func TestClusterSecrets(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		var mu sync.Mutex // guards got
		var got []string  // the values with which tasks started
		c.play(func(s runtime.Spec) fake.Behaviour {
			mu.Lock()
			defer mu.Unlock()
			for _, f := range s.Secrets {
				got = append(got, s.Labels.Task().Slot()+" "+f.Path+" "+string(f.Value))
			}
			return fake.Behaviour{}
		})
		started := func() string {
			mu.Lock()
			defer mu.Unlock()
			return strings.Join(slices.Sorted(slices.Values(got)), ", ")
		}
		job := container("db", "postgres", 2)
		job.Secrets = []api.SecretFile{{Secret: "pin"}}
		c.submit(c.nodes[0], job)
		c.says("db.0", func(task api.Task) bool {
			return task.State == api.Pending && strings.Contains(task.Reason, "secret pin does not exist")
		})
		for _, value := range []string{"hunter2", "hunter3"} {
			mu.Lock()
			got = nil
			mu.Unlock()
			testkit.Must(t, c.nodes[1].agent.SetSecret(t.Context(), "pin", []byte(value)))
			want := "db.0 /run/secrets/pin " + value + ", db.1 /run/secrets/pin " + value
			c.within(2*time.Minute, "both tasks start with "+value, is(started, want))
		}
		for _, n := range c.nodes {
			if r, ok := n.agent.Replica.Get("s/pin"); !ok || bytes.Contains(r.Value, []byte("hunter")) {
				t.Errorf("%s has the record %q, want one in which nobody can read the value", n.name, r.Value)
			}
		}
		c.refused(api.SecretInUse)(c.nodes[2].agent.RemoveSecret(t.Context(), "pin"))
	})
}
