package cli

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAStoppedAgentCounts(t *testing.T) {
	dir := t.TempDir()
	if mayHaveCluster(dir) || mayHaveCluster(filepath.Join(dir, "none")) {
		t.Error("without a secret: got a cluster, want none")
	}
	if err := os.WriteFile(filepath.Join(dir, "secret"), nil, 0o600); err != nil || !mayHaveCluster(dir) {
		t.Errorf("with a secret: got no cluster (%v), want one", err)
	}
}
