package systemdtest

import (
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
)

var (
	//go:embed hold.sh
	holdScript string
	//go:embed boot.sh
	bootScript string
)

// patience limits each command and each wait.
const patience = 5 * time.Minute

// environment is all that programs on a machine inherit. The variable container tells systemd to leave the hardware alone.
var environment = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "container=systemdtest"}

// confine runs a command without the capabilities that namespaces do not limit, and that a machine can do without.
var confine = []string{
	"setpriv", "--bounding-set=-sys_time,-sys_module,-sys_boot,-sys_rawio,-sys_pacct,-sys_tty_config,-syslog,-wake_alarm," +
		"-block_suspend,-mac_admin,-mac_override,-audit_control,-audit_read", "--",
}

// A Machine is a server or the laptop. Its methods may be called by several goroutines at once.
type Machine struct {
	Name string // its host name, which all machines resolve
	Addr string // its IP address, on eth0

	enter func(ctx context.Context, line string) *exec.Cmd // returns a command that runs a line of sh there

	pid    int    // of its process 1, as the host sees it
	cgroup string // the directory of its cgroup on the host
}

// start starts a machine without a network, which ends with the test. It returns when the root file system is ready.
func start(t testing.TB, name string, docker dockertest.Installation, init []string) *Machine {
	t.Helper()
	daemonJSON, err := json.Marshal(docker.Settings())
	testkit.Must(t, err)

	m := &Machine{Name: name, cgroup: cgroupRoot() + "/orch-test-" + rand.Text()}
	m.enter = m.nsenter
	// A cgroup namespace has its root where its first process is, so that process moves first.
	enter := []string{"sh", "-c", `echo 0 >"$0/cgroup.procs" && exec unshare --cgroup "$@"`, m.cgroup}
	boot := []string{"sh", "-c", bootScript, "boot.sh", name, docker.Dir, string(daemonJSON)}
	holder := exec.Command("sh", slices.Concat([]string{"-c", holdScript, "hold.sh", m.cgroup}, enter, boot, confine, init)...)
	holder.Env, holder.Dir = environment, "/"
	holder.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // so that it can clean up when this program is interrupted
	// The holder gets a file, since a write to the pipe of a program that has ended would kill it.
	log, err := os.CreateTemp("", "machine-")
	testkit.Must(t, err)
	testkit.Must(t, os.Remove(log.Name()))
	holder.Stderr = log
	stdin, err := holder.StdinPipe()
	testkit.Must(t, err)
	stdout, err := holder.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, holder.Start())
	t.Cleanup(func() {
		defer log.Close()
		stdin.Close()
		if err := holder.Wait(); err != nil || m.pid == 0 {
			said := make([]byte, 4096)
			n, _ := log.ReadAt(said, 0) // io.EOF, unless it said more
			t.Errorf("machine %s: %v\n%s", name, err, said[:n])
		}
	})
	if _, err := fmt.Fscanln(stdout, &m.pid); err != nil {
		t.Fatalf("machine %s does not boot: %v", name, err) // the cleanup reports the reason
	}
	return m
}

// Command returns a command that runs a line of sh on the machine, as root in /root. When ctx ends, its processes are killed.
func (m *Machine) Command(ctx context.Context, line string) *exec.Cmd {
	cmd := m.enter(ctx, line)
	cmd.Env = slices.Clone(environment)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

func (m *Machine) nsenter(ctx context.Context, line string) *exec.Cmd {
	namespaces := []string{"--target", strconv.Itoa(m.pid), "--mount", "--net", "--pid", "--uts", "--ipc", "--cgroup", "--"}
	return exec.CommandContext(ctx, "nsenter", slices.Concat(namespaces, confine, []string{"sh", "-c", "cd\n" + line})...)
}

// A Result is what a command has printed, and its exit code.
type Result struct {
	Stdout, Stderr string
	Code           int
}

func (r Result) String() string { return fmt.Sprintf("%s%s[exit code %d]", r.Stdout, r.Stderr, r.Code) }

// run runs a line with that standard input. It also works in a cleanup, where the test's context has ended.
func (m *Machine) run(t testing.TB, line, stdin string) Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := m.Command(ctx, line)
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && (ctx.Err() != nil || !errors.As(err, &exit)) {
		t.Fatalf("%s$ %s: %v\n%s%s", m.Name, line, errors.Join(err, ctx.Err()), &stdout, &stderr)
	}
	return Result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// mustQuietly runs a line that has to succeed, and logs nothing if it does.
func (m *Machine) mustQuietly(t testing.TB, line, stdin string) {
	t.Helper()
	if r := m.run(t, line, stdin); r.Code != 0 {
		t.Fatalf("%s$ %s\n%s", m.Name, line, r)
	}
}

// Run runs a line as [Machine.Command] does, with an empty standard input, and logs the result. The transcript bypasses t.Log,
// so that a failed test's first message is its error.
func (m *Machine) Run(t testing.TB, line string) Result {
	t.Helper()
	r := m.run(t, line, "")
	fmt.Fprintf(t.Output(), "%s$ %s\n%s\n", m.Name, line, r)
	return r
}

// Must runs a line that has to succeed, and returns its standard output without the space around it.
func (m *Machine) Must(t testing.TB, line string) string {
	t.Helper()
	r := m.Run(t, line)
	if r.Code != 0 {
		t.Fatalf("%s$ %s: exit code %d, want 0", m.Name, line, r.Code)
	}
	return strings.TrimSpace(r.Stdout)
}

// Await repeats a line until it succeeds and its standard output matches a regular expression, and returns that output.
func (m *Machine) Await(t testing.TB, line, pattern string) string {
	t.Helper()
	want := regexp.MustCompile(pattern)
	end := time.After(patience)
	for {
		began := time.Now()
		r := m.run(t, line, "")
		if r.Code == 0 && want.MatchString(r.Stdout) {
			fmt.Fprintf(t.Output(), "%s$ %s\n%s\n", m.Name, line, r)
			return r.Stdout
		}
		select {
		case <-time.After(testkit.PauseAfterCommand(time.Since(began))):
		case <-end:
			t.Fatalf("%s$ %s\n%s\nwant a match of %s", m.Name, line, r, pattern)
		}
	}
}

// Write writes a file with mode 0644 on the machine, and makes its directory.
func (m *Machine) Write(t testing.TB, path, content string) {
	t.Helper()
	m.write(t, path, content, 0o644)
}

// Copy copies a file of the host to the machine, with its mode, and makes its directory. It can replace a program that runs.
func (m *Machine) Copy(t testing.TB, from, path string) {
	t.Helper()
	info, err := os.Stat(from)
	testkit.Must(t, err)
	m.write(t, path, testkit.Read(t, from), info.Mode().Perm())
}

func (m *Machine) write(t testing.TB, path, content string, mode os.FileMode) {
	t.Helper()
	quoted := "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
	m.mustQuietly(t, fmt.Sprintf("install -D -m %o /dev/stdin %s", mode, quoted), content)
}

// DockerHost returns the address at which the host reaches the machine's engine, as in DOCKER_HOST. Tests import images there.
func (m *Machine) DockerHost() string {
	return fmt.Sprintf("unix:///proc/%d/root/run/docker.sock", m.pid)
}

// NetworkNamespace returns the file of the machine's network namespace, in which a test can open sockets.
func (m *Machine) NetworkNamespace() string { return fmt.Sprintf("/proc/%d/ns/net", m.pid) }
