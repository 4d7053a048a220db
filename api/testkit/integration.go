package testkit

import (
	"os"
	"testing"
)

// IntegrationVariable is the environment variable that enables integration tests if it is 1.
const IntegrationVariable = "ORCH_TEST_INTEGRATION"

// Integration skips a test that starts real nodes, uses Docker or builds a release, unless
// [IntegrationVariable] enables it. Such tests exceed the default timeout of go test, and some use
// the contributor's own Docker. A benchmark is never skipped, since it runs only on request.
func Integration(t testing.TB) {
	t.Helper()
	if _, isBenchmark := t.(*testing.B); isBenchmark {
		return
	}
	if os.Getenv(IntegrationVariable) != "1" {
		t.Skipf("integration test; to run it, set %s=1", IntegrationVariable)
	}
}
