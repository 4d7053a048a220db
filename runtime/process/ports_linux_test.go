package process_test

import (
	"net"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

func TestPortOfOldInstanceIsUnopened(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	testkit.Must(t, err)
	defer listener.Close()
	socket, err := listener.File()
	testkit.Must(t, err)
	defer socket.Close()

	old := exec.CommandContext(t.Context(), "sleep", "1000")
	old.Env = []string{"ORCH_JOB=site"}
	old.ExtraFiles = []*os.File{socket}
	testkit.Must(t, old.Start())

	const closedPort = 1
	dir, s := t.TempDir(), spec("site", "sleep", "1000")
	s.NodePorts = []uint16{closedPort, listener.Addr().(*net.TCPAddr).AddrPort().Port()}
	started := start(t, open(t, dir), s)
	if !slices.Equal(started.Unopened, s.NodePorts) {
		t.Errorf("after the start: got the unopened ports %v, want %v", started.Unopened, s.NodePorts)
	}

	next := open(t, dir)
	if got := find(t, next, started.ID).Unopened; !slices.Equal(got, s.NodePorts) {
		t.Errorf("for the next agent: got the unopened ports %v, want %v", got, s.NodePorts)
	}

	// Without the old instance, the listener is that of some program which serves for the task.
	defer drivertest.Watch(t, next).End()
	testkit.Must(t, old.Process.Kill())
	_ = old.Wait() // it was killed
	testkit.Await(t, "only the closed port is unopened", func() bool {
		return slices.Equal(find(t, next, started.ID).Unopened, []uint16{closedPort})
	})
}
