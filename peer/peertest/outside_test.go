package peertest_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// The harness has to fail the inner test, so that test runs in a process of its own.
func TestIngressPortFailsTheTest(t *testing.T) {
	const innerVariable = "PEERTEST_INNER"
	if os.Getenv(innerVariable) != "" {
		options := peertest.Options{Nodes: 1, Driver: "docker", Tunnels: true, Silent: true}
		peertest.Test(t, options, func(_ *testing.T, c *peertest.Cluster) {
			web := peertest.Container("web", "nginx", 1)
			web.Ports = []api.Port{{Published: 18080, Target: 80, Protocol: "tcp", Mode: api.PortIngress}}
			c.Run(time.Minute, web)
			c.Pass(time.Minute)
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
