package docker_test

import (
	"net"
	"slices"
	"strconv"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// TestStartAgain stops a task, and starts it again after its port was taken and its network was made anew. It is
// still the same container, with all that it wrote, and finds its secret and the name server.
func TestStartAgain(t *testing.T) {
	r := newNetRig(t)
	port := testkit.FreePort(t)
	spec := r.task("web", "env", "HOSTNAME", "cat", "/run/secrets/password", "lookup", "db", "sleep")
	spec.Labels.Ports = []api.Port{{Target: 80, Published: port}}
	spec.Secrets = []runtime.SecretFile{{Path: "/run/secrets/password", Mode: 0o444, Value: []byte("hunter2")}}
	first := r.start(t, spec)
	want := []string{first.ID[:12], "hunter2", "db " + r.db.String()}
	has := func() bool { return slices.Equal(r.texts(t, first.ID), want) }
	testkit.Await(t, "the task writes", has)
	if code := r.exec(t, first.ID, "touch", "/notes"); code != 0 {
		t.Fatalf("touch ends with %d", code)
	}
	r.stop(t, first.ID)

	taken, err := net.Listen("tcp", ":"+strconv.Itoa(port))
	testkit.Must(t, err)
	if _, err := r.Start(t.Context(), spec, nil); !says(err, "in use on this node") {
		t.Errorf("Start while its port is taken: %v", err)
	}
	taken.Close()
	if c, ok := drivertest.Find(t, r, first.ID); !ok || c.State != runtime.Exited {
		t.Errorf("after a start that has failed there is %+v (%v), want the container as it was", c, ok)
	}
	testkit.Must(t, r.RemoveNetwork(t.Context()))
	r.restart(t)
	spec.DNS = r.dns
	c := r.start(t, spec)
	want = append(want, first.ID[:12], "hunter2", "db "+r.db.String())
	testkit.Await(t, "the log has both runs", has)
	if code := r.exec(t, first.ID, "cat", "/notes"); c.ID != first.ID || !c.StartedAt.After(first.StartedAt) || code != 0 {
		t.Errorf("it runs as %+v, and its file gives %d; want %+v again, with its file", c, code, first)
	}
}
