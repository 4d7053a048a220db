package peertest

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// The harness has to fail the inner test, so that test runs in a process of its own.
func TestIngressPortFailsTheTest(t *testing.T) {
	if raceEnabled {
		t.Skip("tests in virtual time do not work with the race detector")
	}

	const innerVariable = "PEERTEST_INNER"
	if os.Getenv(innerVariable) != "" {
		Test(t, Options{Nodes: 1, Driver: "docker", Tunnels: true, Silent: true}, func(_ *testing.T, c *Cluster) {
			web := Container("web", "nginx", 1)
			web.Ports = []api.Port{{Published: 18080, Target: 80, Protocol: "tcp", Mode: api.PortIngress}}
			c.Run(time.Minute, web)
			time.Sleep(time.Minute)
		})
		return
	}

	inner := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=1m")
	inner.Env = append(os.Environ(), innerVariable+"=1")
	output, err := inner.CombinedOutput()

	const want = "n0 cannot listen on 127.0.0.1:18080: a real socket would stop virtual time"
	if got := inner.ProcessState.ExitCode(); got != 1 || strings.Count(string(output), want) != 1 {
		t.Errorf("got exit code %d (%v), want 1 and one message %q:\n%.2000s", got, err, want, output)
	}
}
