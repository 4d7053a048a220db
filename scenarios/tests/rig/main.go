package rig

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

// root is the environment variable with the directory for everything that the tests make.
const root = "SCENARIOS_ROOT"

// Main runs the tests in a child process and cleans up after it: a test that panics does not
// run its own clean-up, and would leave its nodes running.
func Main(m *testing.M) {
	var code int
	var err error
	if os.Getenv(root) == "" {
		code, err = supervise()
	} else if err = limitTurns(); err == nil {
		code = m.Run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "run the scenarios:", err)
		code = 1
	}
	os.Exit(code)
}

// supervise runs this program again with the same arguments, and then ends the labs that are
// still up.
func supervise() (code int, err error) {
	dir, err := os.MkdirTemp("", "orch-scenarios-")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(dir)
	// Parallel tests mostly wait, so more of them run at a time than there are cores.
	child := exec.Command(os.Args[0], append([]string{"-test.parallel=4"}, os.Args[1:]...)...)
	child.Env = append(os.Environ(), root+"="+dir, "TMPDIR="+dir, "XDG_CONFIG_HOME="+dir) // orch must not find the user's contexts
	if config, err := os.UserConfigDir(); err == nil && os.Getenv("GOENV") == "" {        // go keeps its settings
		child.Env = append(child.Env, "GOENV="+filepath.Join(config, "go", "env"))
	}
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	// Without this, a write to a closed pipe would end this process before it has cleaned up.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	if err := child.Start(); err != nil {
		return 1, err
	}
	go func() {
		for s := range signals {
			_ = child.Process.Signal(s) // it fails if the child has ended
		}
	}()
	_ = child.Wait() // ProcessState has the exit code
	labs, err := filepath.Glob(filepath.Join(dir, "orch-lab-*"))
	for _, l := range labs {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		killed, sweepErr := lab.Demolish(ctx, l)
		cancel()
		fmt.Fprintf(os.Stderr, "a test left %s up: %d processes and containers ended\n", l, killed)
		err = errors.Join(err, sweepErr)
		if _, noImage := os.Stat(filepath.Join(dir, imageFile)); noImage == nil { // tests have used the engine
			err = errors.Join(err, forgetVolumes(l))
		}
	}
	err = errors.Join(err, forgetImage(dir))
	if len(labs) > 0 || child.ProcessState.ExitCode() < 0 {
		return 1, err
	}
	return child.ProcessState.ExitCode(), err
}

// OrchBinary returns $ORCH_BIN or, without that variable, builds orch once.
var OrchBinary = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("ORCH_BIN"); path != "" {
		abs, err := filepath.Abs(path)
		if err != nil {
			return "", err
		}
		_, err = os.Stat(abs) // so that go test does not use a cached result of another binary
		return abs, err
	}
	return Build("orch", "../../../cmd/orch")
})

// Build builds a static program from a package of this tree.
func Build(name, pkg string, flags ...string) (string, error) {
	path := filepath.Join(os.Getenv(root), name)
	cmd := exec.Command("go", append(append([]string{"build", "-trimpath", "-ldflags=-s -w", "-o", path}, flags...), pkg)...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", pkg, err, out)
	}
	return path, nil
}
