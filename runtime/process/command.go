package process

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/runtime"
)

const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// inherited lists the variables of the agent that a task gets.
var inherited = []string{"PATH", "HOME", "USER", "LOGNAME", "SHELL", "LANG", "LC_ALL", "TZ", "TMPDIR"}

// command returns the wrapper's command for spec. Its working directory is set only if spec names
// one.
func (d *Driver) command(id string, spec runtime.Spec) (*exec.Cmd, error) {
	if spec.Labels.Cluster != d.cfg.Cluster || spec.Labels.Node != d.cfg.Node {
		return nil, fmt.Errorf("the task belongs to node %s in cluster %q, not to this node", spec.Labels.Node, spec.Labels.Cluster)
	}
	if spec.Image != "" {
		return nil, errors.New("the process driver does not support images")
	}
	if len(spec.Command) == 0 || spec.Command[0] == "" {
		return nil, errors.New("the process driver requires a command")
	}
	dir := filepath.Join(d.cfg.Dir, id)
	env, path, err := environment(spec, dir)
	if err != nil {
		return nil, err
	}
	word, workingDir := spec.Command[0], spec.Options.WorkingDir
	if workingDir != "" {
		if err := unix.Access(workingDir+"/", unix.X_OK); err != nil { // the slash makes it fail for a file
			return nil, fmt.Errorf("cannot use the working directory %s: %w", workingDir, err)
		}
		if strings.Contains(word, "/") && !filepath.IsAbs(word) {
			word = filepath.Join(workingDir, word)
		}
	}
	program, err := lookPath(word, path)
	if err != nil {
		return nil, fmt.Errorf("cannot run %q: %w", spec.Command[0], err)
	}
	args := append([]string{"-c", wrapperScript, dir, program}, spec.Command[1:]...)
	cmd := exec.Command(shell, args...)
	cmd.Env, cmd.Dir = env, workingDir
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd, nil
}

// environment returns the variables of a task, and its PATH.
func environment(spec runtime.Spec, dir string) (env []string, path string, err error) {
	vars := map[string]string{"PATH": defaultPath}
	for _, k := range inherited {
		if v, ok := os.LookupEnv(k); ok {
			vars[k] = v
		}
	}
	maps.Copy(vars, spec.Env)
	maps.Copy(vars, identity(spec.Labels, dir))
	env, err = runtime.Environment(vars)
	return env, vars["PATH"], err
}

// identity returns the variables that say which attempt a process belongs to. All processes
// of the attempt inherit them. Agents find each other's tasks by them, so they must be the
// same in all releases.
func identity(l runtime.Labels, dir string) map[string]string {
	return map[string]string{
		"ORCH_CLUSTER": l.Cluster, "ORCH_NODE": string(l.Node), "ORCH_BOOT": l.Boot, "ORCH_LOCK": l.LockFile,
		"ORCH_JOB": l.Job, "ORCH_LIFE": strconv.FormatInt(l.Incarnation, 10), "ORCH_INDEX": strconv.Itoa(l.Slot),
		"ORCH_EPOCH": strconv.FormatUint(l.Epoch, 10), "ORCH_TASK": l.Task().Slot(),
		"ORCH_TEMPLATE_HASH": l.TemplateHash, dirVariable: dir,
	}
}

// lookPath finds the program that word names for a task with that PATH. It skips relative
// directories in PATH, which mean nothing in the task's own directory.
func lookPath(word, path string) (string, error) {
	if filepath.IsAbs(word) {
		return word, runnable(word)
	}
	if strings.Contains(word, "/") {
		return "", errors.New("use an absolute path, or a name in PATH")
	}
	var first error
	for _, dir := range filepath.SplitList(path) {
		if !filepath.IsAbs(dir) {
			continue
		}
		full := filepath.Join(dir, word)
		err := runnable(full)
		if err == nil {
			return full, nil
		}
		if first == nil && !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.ENOTDIR) {
			first = err // a file that cannot be run says more than that others are missing
		}
	}
	if first == nil {
		first = fmt.Errorf("%w in PATH (%s)", unix.ENOENT, path)
	}
	return "", first
}

func runnable(file string) error {
	info, err := os.Stat(file)
	if err != nil {
		if errno, ok := errors.AsType[unix.Errno](err); ok {
			return errno // without the path, since the caller names the command
		}
		return err
	}
	if info.IsDir() {
		return unix.EISDIR
	}
	return unix.Access(file, unix.X_OK)
}
