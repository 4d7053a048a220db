package engine

import (
	"os/user"
	"path/filepath"
	"testing"
)

// TestConfigWithoutHome has no $HOME, as services of systemd.
func TestConfigWithoutHome(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", "")
	t.Setenv("HOME", "")
	u, err := user.Current()
	if err != nil {
		t.Skipf("this user has no entry in the system's list: %v", err)
	}
	if got, err := configPath(); got != filepath.Join(u.HomeDir, ".docker", "config.json") || err != nil {
		t.Errorf("got %s, %v, want it in %s", got, err, u.HomeDir)
	}
}
