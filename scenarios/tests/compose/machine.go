package compose

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"
)

// FirstNode is the name of the node that has the host paths of all projects.
const FirstNode = "m1"

// A Machine has its own Docker engine and its own /var/lib.
type Machine struct {
	Name   string
	Engine *client.Client
	Root   string                                           // the path at which this process sees the machine's root directory
	Shell  func(ctx context.Context, line string) *exec.Cmd // returns a command that runs a line of shell on the machine
}

// commandSeconds is the time limit of a command, and timedOut the exit code of one that exceeds it.
const (
	commandSeconds = 120
	timedOut       = 124
)

// exitWaiting is the exit code with which orch gives up waiting for a change that stays in effect.
const exitWaiting = 5

// A result is the outcome of a command.
type result struct {
	code   int
	output string // stdout and stderr
	took   time.Duration
}

func (r result) succeeded() bool { return r.code == 0 }

// run runs a command in a directory of the machine. The error is nil if the command has run, whatever its exit code is.
func (m Machine) run(ctx context.Context, dir, command string) (result, error) {
	cmd := m.Shell(ctx, fmt.Sprintf("cd %s && exec timeout --kill-after 5 %d %s", dir, commandSeconds, command))
	began := time.Now()
	output, err := cmd.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		return result{}, fmt.Errorf("run %q on %s: %w", command, m.Name, err)
	}
	return result{code: cmd.ProcessState.ExitCode(), output: string(output), took: time.Since(began)}, nil
}

// runAll runs commands that have to succeed.
func (m Machine) runAll(ctx context.Context, dir string, commands ...string) error {
	for _, command := range commands {
		r, err := m.run(ctx, dir, command)
		if err != nil {
			return err
		}
		if !r.succeeded() {
			return fmt.Errorf("%q on %s: got exit code %d, want 0:\n%s", command, m.Name, r.code, r.output)
		}
	}
	return nil
}

// exec runs a program in a container of the machine's engine, and returns its output.
func (m Machine) exec(ctx context.Context, id string, command ...string) (string, error) {
	created, err := m.Engine.ContainerExecCreate(ctx, id, container.ExecOptions{Cmd: command, AttachStdout: true, AttachStderr: true})
	if err != nil {
		return "", err
	}
	stream, err := m.Engine.ContainerExecAttach(ctx, created.ID, container.ExecAttachOptions{})
	if err != nil {
		return "", err
	}
	defer stream.Close()

	var output strings.Builder
	_, err = stdcopy.StdCopy(&output, &output, stream.Reader)
	return output.String(), err
}

// writeFiles writes files below a directory of the machine. An existing file keeps its inode, so its mounts see the new content.
func (m Machine) writeFiles(dir string, files map[string]string) error {
	for name, content := range files {
		path := filepath.Join(m.Root, dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// readFiles returns the lines of a file, or of all files below a directory, in the format of visitScript. In the result, path is
// replaced by shownAs. A path that does not exist has no lines.
func (m Machine) readFiles(path, shownAs string) (string, error) {
	var output strings.Builder
	root := filepath.Join(m.Root, path)
	err := filepath.WalkDir(root, func(name string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(name)
		for line := range strings.Lines(string(content)) {
			output.WriteString(shownAs + strings.TrimPrefix(name, root) + ":" + line)
		}
		return err
	})
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	return output.String(), err
}
