package results_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

func TestReadRefusesAHugeFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), results.ScenarioFile)
	testkit.Write(t, name, "")
	testkit.Must(t, os.Truncate(name, 65<<20))
	if _, err := results.Read(filepath.Dir(name)); err == nil || !strings.Contains(err.Error(), "larger than the limit") {
		t.Errorf("got %v, want a refusal", err)
	}
}
