package dockertest

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// A Flavor is the Docker version and image store of an engine that a test starts.
type Flavor string

// The flavors. The script .ci/get-docker installs their programs.
const (
	Current Flavor = "current" // Docker 28 with the containerd image store
	Classic Flavor = "classic" // the same version with the classic image store
	Oldest  Flavor = "oldest"  // Docker 20.10, the oldest supported version
)

// FlavorVariable is the environment variable that changes the default flavor.
const FlavorVariable = "ORCH_TEST_DOCKER"

// installDir is where .ci/get-docker unpacks the programs.
const installDir = "/usr/local/lib/orch-test-docker"

// DefaultFlavor returns the flavor of engines for which a test names none.
func DefaultFlavor() Flavor {
	return cmp.Or(Flavor(os.Getenv(FlavorVariable)), Current)
}

// An Installation says how to run the engine of a flavor.
type Installation struct {
	Dir string // has bin and cli-plugins; "" for the host's own Docker

	containerdStore bool
}

// Find returns the installation of a flavor, or of the default flavor if f is "". If Docker 28 is not installed, the host's own
// Docker replaces it, except in CI. Nothing replaces Docker 20.10.
func Find(f Flavor) (Installation, error) {
	f = cmp.Or(f, DefaultFlavor())
	var wanted Installation
	switch f {
	case Current, Classic:
		wanted = Installation{Dir: filepath.Join(installDir, "current"), containerdStore: f == Current}
	case Oldest:
		wanted = Installation{Dir: filepath.Join(installDir, "oldest")}
	default:
		return Installation{}, fmt.Errorf("%s is %q, want %s, %s or %s", FlavorVariable, f, Current, Classic, Oldest)
	}

	if _, err := os.Stat(filepath.Join(wanted.Dir, "suite")); err == nil {
		return wanted, nil
	}
	if f == Oldest || os.Getenv("CI") == "true" {
		return Installation{}, fmt.Errorf("%w: the %s Docker is not installed: run sudo .ci/get-docker", ErrUnavailable, f)
	}

	for _, program := range []string{"dockerd", "containerd"} {
		if _, err := exec.LookPath(program); err != nil {
			return Installation{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
	}
	return Installation{}, nil
}

// Path returns this process's PATH with the installation's programs first.
func (i Installation) Path() string {
	if i.Dir == "" {
		return os.Getenv("PATH")
	}
	return filepath.Join(i.Dir, "bin") + ":" + os.Getenv("PATH")
}

// Settings returns the entries of daemon.json that select the image store.
func (i Installation) Settings() map[string]any {
	return map[string]any{"features": map[string]bool{"containerd-snapshotter": i.containerdStore}}
}
