package process_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	goruntime "runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
	"github.com/exitae337/orchestergo/runtime/process"
)

const (
	cluster = "tests"
	node    = api.NodeID("12D3KooWProcess")
	soon    = 20 * time.Second // far beyond what anything takes on a loaded machine
)

// If the variable agentDir is set, the test binary acts as an agent. It starts its
// arguments as a task in that directory, prints the result, and waits to be killed.
const agentDir = "PROCESS_TEST_AGENT_DIR"

func TestMain(m *testing.M) {
	if dir := os.Getenv(agentDir); dir != "" {
		playAgent(dir)
	}
	os.Exit(m.Run())
}

func playAgent(dir string) {
	fmt.Println("begin")
	d, err := process.New(process.Config{Dir: dir, Cluster: cluster, Node: node})
	if err == nil {
		_, err = d.Start(context.Background(), spec("web", os.Args[1:]...), nil)
	}
	fmt.Println(err)
	select {}
}

func spec(job string, command ...string) runtime.Spec {
	return runtime.Spec{
		Labels: runtime.Labels{
			Cluster: cluster, Node: node, Job: job, Incarnation: 17, Slot: 3,
			Epoch: 2, Boot: "b1", LockFile: "/run/lock", TemplateHash: "abc",
		},
		Command: command,
	}
}

func open(t testing.TB, dir string) *process.Driver {
	t.Helper()
	return openFor(t, dir, cluster, node)
}

// openFor returns the driver of a node of a cluster.
func openFor(t testing.TB, dir, cluster string, node api.NodeID) *process.Driver {
	t.Helper()
	d, err := process.New(process.Config{Dir: dir, Cluster: cluster, Node: node})
	testkit.Must(t, err)
	return d
}

// start starts a task, and stops it when the test ends.
func start(t *testing.T, d *process.Driver, s runtime.Spec) runtime.Container {
	t.Helper()
	c, err := d.Start(t.Context(), s, nil)
	testkit.Must(t, err)
	stopAfter(t, d, c.ID)
	return c
}

func stopAfter(t *testing.T, d *process.Driver, id string) {
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), soon)
		defer cancel()
		if err := d.Stop(ctx, id, 0); err != nil && !errors.Is(err, runtime.ErrNotFound) {
			t.Errorf("cleanup: %v", err)
		}
	})
}

func find(t *testing.T, d *process.Driver, id string) runtime.Container {
	t.Helper()
	c, ok := drivertest.Find(t, d, id)
	if !ok {
		t.Fatalf("%s is not listed", id)
	}
	return c
}

// run runs a command to its end, and returns a file from its working directory.
func run(t *testing.T, file string, s runtime.Spec) string {
	t.Helper()
	d := open(t, t.TempDir())
	c := drivertest.AwaitExit(t, d, start(t, d, s).ID)
	if c.ExitCode != 0 {
		t.Fatalf("it ended as %+v, want code 0", c)
	}
	return testkit.Read(t, filepath.Join(d.Dir(), c.ID, "work", file))
}

// pidFile waits until the task has written a process number, and returns it.
func pidFile(t *testing.T, path string) int {
	t.Helper()
	pid := 0
	testkit.Await(t, path+" is written", func() bool {
		b, err := os.ReadFile(path)
		if err != nil || !strings.HasSuffix(string(b), "\n") {
			return false
		}
		pid, err = strconv.Atoi(strings.TrimSpace(string(b)))
		return err == nil
	})
	return pid
}

// alive reports whether the process pid runs. One that has ended and waits for its parent
// does not.
func alive(t *testing.T, pid int) bool {
	t.Helper()
	if goruntime.GOOS == "linux" { // a container may have no ps
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		return err == nil && !strings.Contains(string(status), "State:\tZ")
	}

	out, err := exec.Command("ps", "-o", "stat=", "-p", strconv.Itoa(pid)).Output()
	if err != nil && len(out) > 0 {
		t.Fatalf("ps: %v", err)
	}
	state := strings.TrimSpace(string(out))
	return state != "" && !strings.HasPrefix(state, "Z")
}

// commandLines returns the arguments of all processes.
func commandLines(t *testing.T) string {
	t.Helper()
	if goruntime.GOOS != "linux" {
		out, err := exec.Command("ps", "-A", "-o", "args=").Output()
		testkit.Must(t, err)
		return string(out)
	}

	paths, err := filepath.Glob("/proc/[0-9]*/cmdline")
	testkit.Must(t, err)
	var all strings.Builder
	for _, path := range paths {
		args, _ := os.ReadFile(path) // the process may have ended
		all.Write(args)
	}
	return all.String()
}

func TestArgumentsAreNotInterpreted(t *testing.T) {
	words := []string{"a b", `'"\`, "$(touch x)", "`touch x`", "new\nline", "-n", "*", "", "${HOME}", ";touch x", "ü\xff", "&&"}
	got := run(t, "args", spec("web", append([]string{"sh", "-c", `printf '%s\0' "$@" >args; ls >>args`, "$0"}, words...)...))
	if want := strings.Join(words, "\x00") + "\x00args\n"; got != want {
		t.Errorf("the command saw %q, want %q and no other file", got, want)
	}
}

func TestWorkingDirectory(t *testing.T) {
	dir := t.TempDir()
	testkit.Must(t, os.WriteFile(filepath.Join(dir, "tool"), []byte("#!/bin/sh\npwd -P >pwd\n"), 0o700))
	s := spec("web", "./tool")
	s.Options.WorkingDir = dir
	d := open(t, t.TempDir())
	if c := drivertest.AwaitExit(t, d, start(t, d, s).ID); c.ExitCode != 0 {
		t.Fatalf("it ended as %+v, want code 0", c)
	}
	got, err := os.ReadFile(filepath.Join(dir, "pwd"))
	want, _ := filepath.EvalSymlinks(dir)
	if err != nil || string(got) != want+"\n" {
		t.Errorf("it ran in %q (%v), want %s", got, err, want)
	}
}

func TestEnvironment(t *testing.T) {
	t.Setenv("ORCH_TOKEN", "secret")
	t.Setenv("AWS_SECRET", "secret")
	t.Setenv("TZ", "UTC")
	t.Setenv("HOME", "/agent")
	s := spec("web", "sh", "-c", "env >env")
	s.Env = map[string]string{"COLOR": "a 'b' $c", "HOME": "/job", "ORCH_PORT_80": "8080", "ORCH_JOB": "lie", "dir": "d", "go": "g"}
	got := map[string]string{}
	for line := range strings.Lines(run(t, "env", s)) {
		k, v, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		got[k] = v
	}
	for k, want := range map[string]string{
		"COLOR": "a 'b' $c", "HOME": "/job", "TZ": "UTC", "PATH": os.Getenv("PATH"), "ORCH_PORT_80": "8080", "dir": "d", "go": "g",
		"ORCH_CLUSTER": cluster, "ORCH_NODE": string(node), "ORCH_JOB": "web", "ORCH_LIFE": "17", "ORCH_INDEX": "3",
		"ORCH_TASK": "web.3", "ORCH_EPOCH": "2", "ORCH_BOOT": "b1", "ORCH_LOCK": "/run/lock", "ORCH_TEMPLATE_HASH": "abc",
	} {
		if got[k] != want {
			t.Errorf("%s = %q, want %q", k, got[k], want)
		}
	}
	if !strings.HasSuffix(got["ORCH_DIR"], "/web.17.3.2") {
		t.Errorf("ORCH_DIR = %q, want the attempt's directory", got["ORCH_DIR"])
	}
	for k, v := range got {
		if strings.Contains(v, "secret") {
			t.Errorf("%s=%s has leaked", k, v)
		}
	}
	shells := []string{"PWD", "OLDPWD", "SHLVL", "_"} // of the task's own sh
	base := []string{"PATH", "HOME", "USER", "LOGNAME", "SHELL", "LANG", "LC_ALL", "TZ", "TMPDIR", "COLOR", "dir", "go"}
	for k := range maps.Keys(got) {
		if !strings.HasPrefix(k, "ORCH_") && !slices.Contains(base, k) && !slices.Contains(shells, k) {
			t.Errorf("%s=%s is none of the task's business", k, got[k])
		}
	}
	if v, there := got["ORCH_GO"]; there {
		t.Errorf("ORCH_GO=%s is the wrapper's own", v)
	}
}

// The task has an empty stdin, writes to its logs, and has no other file of the agent open.
func TestStandardFiles(t *testing.T) {
	if _, err := os.Stat("/proc/self/fd"); err != nil {
		t.Skip("no /proc here")
	}
	d := open(t, t.TempDir())
	c := drivertest.AwaitExit(t, d, start(t, d, spec("web", "ls", "-l", "/proc/self/fd")).ID)
	seen := 0
	for _, line := range drivertest.Texts(t, d, c.ID, api.LogOptions{Tail: -1, Streams: []string{"stdout"}}) {
		line, file, is := strings.Cut(line, " -> ")
		if !is || strings.HasPrefix(file, "/proc/") { // the directory that is being listed
			continue
		}
		fd := line[strings.LastIndexByte(line, ' ')+1:]
		want := map[string]string{"0": "null", "1": "stdout.log", "2": "stderr.log"}[fd]
		if want == "" { // handed down to us, and by us; or not at all
			inherited, err := os.Readlink("/proc/self/fd/" + fd)
			if err != nil {
				inherited = "nothing"
			}
			want = filepath.Base(inherited)
		} else {
			seen++
		}
		if filepath.Base(file) != want {
			t.Errorf("file %s of the task is %s, want %s", fd, file, want)
		}
	}
	if seen != 3 {
		t.Errorf("%d of the files 0 to 2 are open, want all", seen)
	}
}

func TestStartErrors(t *testing.T) {
	dir, bin := t.TempDir(), t.TempDir()
	d := open(t, dir)
	plain := filepath.Join(bin, "plain")
	testkit.Write(t, plain, "#!/bin/sh\n")
	for _, c := range []struct {
		name string
		spec func(*runtime.Spec)
		want string
	}{
		{"absent", func(s *runtime.Spec) { s.Command = []string{"/no/such"} },
			`cannot start web.3@2: cannot run "/no/such": no such file or directory`},
		{"not in PATH", func(s *runtime.Spec) { s.Command = []string{"foo"}; s.Env = map[string]string{"PATH": "/nowhere:."} },
			`cannot run "foo": no such file or directory in PATH (/nowhere:.)`},
		{"builtin", func(s *runtime.Spec) { s.Command = []string{"exit", "3"} }, `cannot run "exit": no such file or directory in PATH`},
		{"relative", func(s *runtime.Spec) { s.Command = []string{"./foo"} },
			`cannot run "./foo": use an absolute path, or a name in PATH`},
		{
			"no working directory", func(s *runtime.Spec) { s.Options.WorkingDir = "/no/such" },
			"cannot use the working directory /no/such: no such file or directory",
		},
		{"a file as working directory", func(s *runtime.Spec) { s.Options.WorkingDir = plain }, "plain: not a directory"},
		{"directory", func(s *runtime.Spec) { s.Command = []string{"/"} }, `cannot run "/": is a directory`},
		{"not executable", func(s *runtime.Spec) { s.Command = []string{plain} }, "permission denied"},
		{
			"not executable in PATH", func(s *runtime.Spec) { s.Command = []string{"plain"}; s.Env = map[string]string{"PATH": bin} },
			"permission denied",
		},
		{"no command", func(s *runtime.Spec) { s.Command = nil }, "requires a command"},
		{"image", func(s *runtime.Spec) { s.Image = "nginx" }, "does not support images"},
		{"bad name", func(s *runtime.Spec) { s.Env = map[string]string{"A=B": ""} }, `invalid environment variable name "A=B"`},
		{"bad value", func(s *runtime.Spec) { s.Env = map[string]string{"A": "\x00"} }, "the value of A has a NUL byte"},
		{"bad word", func(s *runtime.Spec) { s.Command = []string{"sleep", "1\x00"} }, "invalid argument"},
	} {
		s := spec("web", "sleep", "1000")
		c.spec(&s)
		got, err := d.Start(t.Context(), s, nil)
		if err == nil {
			stopAfter(t, d, got.ID)
		}
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
	if entries, err := os.ReadDir(dir); len(entries) != 0 || err != nil {
		t.Errorf("left behind: %v (%v)", entries, err)
	}
}

func TestNewRefusesARelativeDirectory(t *testing.T) {
	if _, err := process.New(process.Config{Dir: "tasks"}); err == nil {
		t.Error("New: nil, want an error")
	}
}

// A task gets the SIGTERM even if its shell has not become the command yet.
func TestStopRightAfterStart(t *testing.T) {
	d := open(t, t.TempDir())
	for range 20 {
		c := start(t, d, spec("web", "sleep", "1000"))
		testkit.Must(t, d.Stop(t.Context(), c.ID, soon))
		if got := find(t, d, c.ID); got.ExitCode != 143 {
			t.Fatalf("it ended as %+v, want 143", got)
		}
	}
}

// A start may be called off while the shell begins. The task that is there nevertheless gets the
// SIGTERM, and does not run until its grace is over.
func TestStopAfterAStartThatWasCalledOff(t *testing.T) {
	for range 20 {
		dir := t.TempDir()
		d := open(t, dir)
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			defer cancel()
			for ctx.Err() == nil {
				if made, _ := filepath.Glob(filepath.Join(dir, "web*")); len(made) > 0 {
					return
				}
			}
		}()
		c, err := d.Start(ctx, spec("web", "sleep", "1000"), nil)
		testkit.Must(t, err)
		stopAfter(t, d, c.ID)
		testkit.Must(t, d.Stop(t.Context(), c.ID, soon))
		if got := find(t, d, c.ID); got.ExitCode != 143 {
			t.Fatalf("it ended as %+v, want 143", got)
		}
	}
}

// An agent may die after it has told the wrapper to go on, and before the wrapper answers.
// The command runs nevertheless, with normal signal settings.
func TestWrapperWithoutAnAgent(t *testing.T) {
	for script, want := range map[string]int{"exit 5": 5, "kill -PIPE $$": 128 + int(syscall.SIGPIPE)} {
		agent, child, err := os.Pipe()
		testkit.Must(t, err)
		agent.Close()
		cmd := exec.Command("/bin/sh", "-c", process.Wrapper, t.TempDir(), "/bin/sh", "-c", script)
		cmd.Stdin, cmd.ExtraFiles = strings.NewReader("go\n"), []*os.File{child}
		out, _ := cmd.CombinedOutput() // its error is the exit code
		child.Close()
		if got := cmd.ProcessState.ExitCode(); got != want || len(out) > 0 {
			t.Errorf("%s: exit code %d and output %q, want %d and nothing", script, got, out, want)
		}
	}
}

func TestStopLetsTheTaskEndAsItLikes(t *testing.T) {
	d := open(t, t.TempDir())
	c := start(t, d, spec("web", "sh", "-c", `trap 'echo bye; exit 3' TERM; echo $$ >pid; while :; do sleep 0.05; done`))
	pidFile(t, filepath.Join(d.Dir(), c.ID, "work", "pid"))
	testkit.Must(t, d.Stop(t.Context(), c.ID, soon))
	if got := find(t, d, c.ID); got.ExitCode != 3 || got.Reason != "" {
		t.Errorf("it ended as %+v, want code 3", got)
	}
}

// All processes that a task has started end with it, at the latest after the grace, even in
// another session.
func TestNothingOfATaskSurvives(t *testing.T) {
	for _, c := range []struct {
		name, script string
		end          func(t *testing.T, d *process.Driver, c runtime.Container)
		code         int
	}{
		{"command ends", "sleep 1000 & echo $! >pid", nil, 0},
		{"child in a session of its own", "setsid sleep 1000 & echo $! >pid", nil, 0},
		{"child that keeps turning into another program", `s='exec sh -c "$0" "$0"'; setsid sh -c "$s" "$s" & echo $! >pid`, nil, 0},
		{"stop", "(trap '' TERM; exec sleep 1000) & echo $! >pid; wait", func(t *testing.T, d *process.Driver, c runtime.Container) {
			if err := d.Stop(t.Context(), c.ID, 100*time.Millisecond); err != nil {
				t.Errorf("Stop: %v", err)
			}
		}, 143},
		{"only the wrapper is killed", "sleep 1000 & echo $! >pid; wait", func(t *testing.T, _ *process.Driver, c runtime.Container) {
			if err := syscall.Kill(c.PID, syscall.SIGKILL); err != nil {
				t.Errorf("kill: %v", err)
			}
		}, 137},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := exec.LookPath("setsid"); err != nil && strings.Contains(c.script, "setsid") {
				t.Skip("no setsid here")
			}
			d := open(t, t.TempDir())
			got := start(t, d, spec("web", "sh", "-c", c.script))
			pid := pidFile(t, filepath.Join(d.Dir(), got.ID, "work", "pid"))
			if c.end != nil {
				c.end(t, d, got)
			}
			got = drivertest.AwaitExit(t, d, got.ID)
			if got.ExitCode != c.code {
				t.Errorf("it ended as %+v, want code %d", got, c.code)
			}
			if alive(t, pid) {
				t.Errorf("process %d survives its task, which is said to have exited", pid)
				_ = syscall.Kill(pid, syscall.SIGKILL) // one of them would be busy for ever
			}
		})
	}
}

// startAgent runs an agent that starts a task. said returns the next line that it prints.
func startAgent(t *testing.T, dir string, command ...string) (said func() string, kill func()) {
	t.Helper()
	agent := exec.Command(os.Args[0], command...)
	agent.Env = append(os.Environ(), agentDir+"="+dir)
	out, err := agent.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, agent.Start())
	lines := bufio.NewReader(out)
	said = func() string {
		line, err := lines.ReadString('\n')
		if err != nil {
			t.Errorf("the agent says nothing: %v", err)
		}
		return line
	}
	return said, func() {
		if err := agent.Process.Kill(); err != nil {
			t.Error(err)
		}
		_ = agent.Wait() // it says that it was killed
	}
}

// killAgent runs an agent that starts a task, and then kills the agent.
func killAgent(t *testing.T, dir string, command ...string) {
	t.Helper()
	said, kill := startAgent(t, dir, command...)
	begin, result := said(), said()
	kill()
	if begin != "begin\n" || result != "<nil>\n" {
		t.Fatalf("the agent said %q, %q", begin, result)
	}
}

// If an agent dies while it starts a task, either the attempt exists or no process runs.
func TestAgentDiesWhileStarting(t *testing.T) {
	testkit.Long(t)
	outcomes := map[int]int{}
	for i := range 20 {
		dir := t.TempDir()
		said, kill := startAgent(t, dir, "sleep", "1000")
		said()
		<-time.After(time.Duration(i) * time.Millisecond / 2)
		kill()
		d := open(t, dir)
		stopAfter(t, d, "web.17.3.2")
		testkit.Await(t, "processes and list agree", func() bool {
			list, err := d.List(t.Context())
			testkit.Must(t, err)
			running := 0
			for _, c := range list {
				if c.State == runtime.Running {
					running++
				}
			}
			outcomes[running]++
			return strings.Count(commandLines(t), filepath.Join(dir, "web.17.3.2")) == running
		})
	}
	t.Logf("looks that found none running: %d, one: %d", outcomes[0], outcomes[1])
}

func TestTaskOutlivesItsAgent(t *testing.T) {
	dir := t.TempDir()
	killAgent(t, dir, "sh", "-c", `echo one; while [ ! -e go ]; do sleep 0.02; done; echo two; exit 5`)
	d := open(t, dir)
	stopAfter(t, d, "web.17.3.2")
	if c := find(t, d, "web.17.3.2"); c.State != runtime.Running || !alive(t, c.PID) {
		t.Fatalf("after the agent's death it is %+v, want it running", c)
	}
	testkit.Write(t, filepath.Join(dir, "web.17.3.2", "work", "go"), "")
	if c := drivertest.AwaitExit(t, d, "web.17.3.2"); c.ExitCode != 5 || c.FinishedAt.Before(c.StartedAt) {
		t.Errorf("it ended as %+v, want code 5", c)
	}
	lines := drivertest.Texts(t, d, "web.17.3.2", api.LogOptions{Tail: -1, Follow: true})
	if want := []string{"one", "two"}; !slices.Equal(lines, want) {
		t.Errorf("it wrote %q, want %q", lines, want)
	}
}

func TestOrphanIsWatchedAndStopped(t *testing.T) {
	for _, c := range []struct {
		name   string
		end    func(d *process.Driver, c runtime.Container) error
		code   int
		reason string
	}{
		{"wrapper killed", func(_ *process.Driver, c runtime.Container) error { return syscall.Kill(c.PID, syscall.SIGKILL) },
			-1, "exited with an unknown exit code"},
		{"stopped", func(d *process.Driver, c runtime.Container) error { return d.Stop(context.Background(), c.ID, soon) },
			143, "killed by signal 15"},
		{"killed by stop", func(d *process.Driver, c runtime.Container) error { return d.Stop(context.Background(), c.ID, 0) },
			137, "killed by signal 9"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			killAgent(t, dir, "sh", "-c", "sleep 1000 & echo $! >pid; wait")
			d := open(t, dir)
			stopAfter(t, d, "web.17.3.2")
			pid := pidFile(t, filepath.Join(dir, "web.17.3.2", "work", "pid"))
			changes := drivertest.Watch(t, d)
			changes.Next("Watch is there")
			got := find(t, d, "web.17.3.2")
			if err := c.end(d, got); err != nil {
				t.Errorf("end: %v", err)
			}
			changes.Next("the task ends")
			changes.Await("the task has ended", func() bool { got = find(t, d, got.ID); return got.State == runtime.Exited })
			if got.ExitCode != c.code || got.Reason != c.reason {
				t.Errorf("it ended as %+v, want %d, %q", got, c.code, c.reason)
			}
			if alive(t, pid) {
				t.Errorf("process %d survives its task", pid)
			}
		})
	}
}

// After some time, or a restart of the machine, the process number in an old attempt can
// belong to another program.
func TestReusedProcessNumberIsNotKilled(t *testing.T) {
	dir := t.TempDir()
	d := open(t, dir)
	c := drivertest.AwaitExit(t, d, start(t, d, spec("web", "true")).ID)
	stranger := exec.Command("sleep", "1000")
	stranger.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	testkit.Must(t, stranger.Start())
	t.Cleanup(func() { _ = stranger.Process.Kill(); _ = stranger.Wait() })
	for _, file := range []string{"end.json", "exit"} {
		testkit.Must(t, os.Remove(filepath.Join(dir, c.ID, file)))
	}
	writeLeader(t, filepath.Join(dir, c.ID), stranger.Process.Pid, earlierBoot)
	next := open(t, dir)
	if got := find(t, next, c.ID); got.State != runtime.Exited || got.ExitCode != -1 {
		t.Errorf("it is %+v, want exited with -1", got)
	}
	if err := next.Stop(t.Context(), c.ID, 0); err != nil {
		t.Errorf("Stop: %v", err)
	}
	if !alive(t, stranger.Process.Pid) {
		t.Error("a stranger was killed")
	}
}

// List goes by the files, even if the driver has read them before.
func TestListSeesWhatOthersChange(t *testing.T) {
	dir := t.TempDir()
	d := open(t, dir)
	gone, stays := spec("gone", "true"), spec("stays", "true")
	for _, s := range []runtime.Spec{gone, stays} {
		c := drivertest.AwaitExit(t, d, start(t, d, s).ID)
		testkit.Must(t, os.Chtimes(filepath.Join(dir, c.ID), time.Time{}, time.Now().Add(-time.Hour)))
	}
	if got := find(t, d, "stays.17.3.2"); got.ExitCode != 0 {
		t.Fatalf("it is %+v, want code 0", got)
	}
	next, end := filepath.Join(dir, "stays.17.3.2", "next"), filepath.Join(dir, "stays.17.3.2", "end.json")
	testkit.Must(t, errors.Join(os.RemoveAll(filepath.Join(dir, "gone.17.3.2")), os.WriteFile(next, []byte(`{"exit_code":9}`), 0o600),
		os.Rename(next, end)))
	if list, err := d.List(t.Context()); err != nil || len(list) != 1 || list[0].ExitCode != 9 {
		t.Errorf("List = %+v (%v), want one that ended with 9", list, err)
	}
}

func TestTemporaryAndForeignDirectories(t *testing.T) {
	dir := t.TempDir()
	for _, path := range []string{".new-1/work", ".gone-2/attempt", "other", "web.17.3.9", "cut.17.3.9"} {
		testkit.Must(t, os.MkdirAll(filepath.Join(dir, path), 0o700))
	}
	testkit.Write(t, filepath.Join(dir, "web.17.3.9", "labels.json"), `{"job":"web`)
	testkit.Write(t, filepath.Join(dir, "cut.17.3.9", "labels.json"), "") // as after a power cut
	other := openFor(t, dir, "other", node)
	s := spec("theirs", "sleep", "1000")
	s.Labels.Cluster = "other"
	theirs := start(t, other, s)
	d := open(t, dir)
	if list, err := d.List(t.Context()); len(list) != 0 || err != nil {
		t.Errorf("List = %+v (%v), want nothing", list, err)
	}
	if err := d.Stop(t.Context(), theirs.ID, 0); !errors.Is(err, runtime.ErrNotFound) {
		t.Errorf("Stop of another cluster's: %v, want ErrNotFound", err)
	}
	names := testkit.Names(t, dir)
	if want := []string{"other", theirs.ID, "web.17.3.9"}; !slices.Equal(names, want) {
		t.Errorf("the directory holds %q, want %q: leavings gone, all else untouched", names, want)
	}
}
