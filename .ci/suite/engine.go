package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// A sandbox is where the tests of a group run: inside the namespaces of an engine that was started for the group, where that engine
// replaces the host's own and no registry is reachable. The zero value is the host itself.
type sandbox struct {
	flavor dockertest.Flavor
	daemon *dockertest.Daemon
}

// openSandbox starts the engine of a group, and prints its version.
func openSandbox(ctx context.Context, flavor dockertest.Flavor) (sandbox, error) {
	// The host's module proxy is not reachable from inside, and earlier releases need other modules than this tree.
	for _, release := range releasetest.All {
		if *quick && slices.Contains(weeklyReleases, release) {
			continue
		}
		if _, err := release.Build(); err != nil && !errors.Is(err, releasetest.ErrNoHistory) {
			return sandbox{}, err
		}
	}

	daemon, err := dockertest.StartDaemon(dockertest.SecondConfig{Flavor: flavor, Machine: "sandbox"})
	if err != nil {
		return sandbox{}, err
	}
	if out, err := daemon.Inside(ctx, "ip", "link", "set", "lo", "up").CombinedOutput(); err != nil {
		return sandbox{}, errors.Join(fmt.Errorf("bring up loopback: %w: %s", err, out), daemon.Close())
	}

	info, err := daemon.Client().Info(ctx)
	if err != nil {
		return sandbox{}, errors.Join(err, daemon.Close())
	}
	storageKind := info.DriverStatus[:min(1, len(info.DriverStatus))]
	fmt.Printf("on Docker %s, storage %s %v, cgroup v%s\n", info.ServerVersion, info.Driver, storageKind, info.CgroupVersion)
	return sandbox{flavor: flavor, daemon: daemon}, nil
}

// flags returns the flags with which go test runs its test binaries in the sandbox. The compiler still runs on the host.
func (s sandbox) flags() []string {
	if s.daemon == nil {
		return nil
	}
	enter := "nsenter --target " + s.daemon.PID() + " --net --mount --pid --uts"
	return []string{`-exec=sh -c 'exec ` + enter + ` env --chdir="$PWD" "$@"' sh`}
}

// environment returns the environment of the tests.
func (s sandbox) environment() []string {
	env := append(os.Environ(), testkit.IntegrationVariable+"=1")
	if s.daemon == nil {
		return env
	}
	return append(env, "DOCKER_HOST="+s.daemon.Host(), "PATH="+s.daemon.Path(), dockertest.FlavorVariable+"="+string(s.flavor))
}

// path returns the path at which the host sees a file of the sandbox.
func (s sandbox) path(name string) string {
	if s.daemon == nil {
		return name
	}
	return filepath.Join("/proc", s.daemon.PID(), "root", name)
}

// containers returns the names of the containers on the sandbox's own engine.
func (s sandbox) containers(ctx context.Context) ([]string, error) {
	if s.daemon == nil {
		return nil, nil // others may use the host's engine
	}

	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	list, err := s.daemon.Client().ContainerList(ctx, container.ListOptions{All: true})
	var names []string
	for _, c := range list {
		names = append(names, c.Names...)
	}
	return names, err
}

func (s sandbox) close() error {
	if s.daemon == nil {
		return nil
	}
	return s.daemon.Close()
}
