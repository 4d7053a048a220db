package crash

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
)

// endVariable has the test program act as an agent in its working directory, and names one of ends.
const endVariable = "CRASH_TEST_END"

func recurse(depth int) int {
	if depth < 0 {
		return 0
	}
	return recurse(depth+1) + 1
}

func kill(*Watcher) { _ = syscall.Kill(os.Getpid(), syscall.SIGKILL) }

var ends = map[string]func(*Watcher){
	"close": (*Watcher).Close,
	"panic": func(*Watcher) { panic("on purpose") },
	"kill":  kill,
	"overflow": func(*Watcher) {
		debug.SetMaxStack(1 << 20)
		os.Exit(recurse(0))
	},
	"stuck": func(w *Watcher) {
		if err := w.RecordStuck("goroutine 1 [select]"); err != nil {
			panic(err)
		}
	},
	"close without write access": func(w *Watcher) {
		err := errors.Join(os.Chmod(folder, 0o555), os.Chmod(".", 0o755))
		if unix.Access(folder, unix.W_OK) == nil { // CAP_DAC_OVERRIDE ignores the mode
			err = errors.Join(err, syscall.Setuid(65534))
		}
		if err != nil {
			os.Exit(1)
		}
		w.Close()
	},
	"kill while stopping": func(w *Watcher) {
		w.IgnoreKill()
		kill(w)
	},
}

func TestMain(m *testing.M) {
	end := ends[os.Getenv(endVariable)]
	if end == nil {
		os.Exit(m.Run())
	}
	w, err := Watch(".", "orch 1.2.3")
	if err := errors.Join(err, Abort(), w.CountKill()); err != nil {
		os.Exit(1)
	}
	end(w)
}

// runAgent runs a process that ends in that way, with the highest limit for cores that it can have.
func runAgent(t *testing.T, dir, end string) syscall.WaitStatus {
	t.Helper()
	self, err := os.Executable()
	testkit.Must(t, err)
	cmd := exec.Command("sh", "-c", `ulimit -c "$(ulimit -Hc)" && exec "$0"`, self)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), endVariable+"="+end)
	if err := cmd.Run(); cmd.ProcessState == nil || cmd.ProcessState.ExitCode() > 0 {
		t.Fatalf("%s: got %v, want a signal or the exit code 0", end, err)
	}
	return cmd.ProcessState.Sys().(syscall.WaitStatus)
}

func TestCrashLeavesATraceAndNoCore(t *testing.T) {
	for end, want := range map[string]string{"panic": "panic: on purpose", "overflow": "crash.recurse"} {
		dir := t.TempDir()
		if got := runAgent(t, dir, end); got.Signal() != syscall.SIGABRT || got.CoreDump() {
			t.Errorf("%s: got signal %v, core %t; want SIGABRT without a core", end, got.Signal(), got.CoreDump())
		}
		runAgent(t, dir, "close")
		first, _ := Latest(dir)
		if got := testkit.Read(t, first.Trace); !strings.HasPrefix(got, "orch 1.2.3\n") || !strings.Contains(got, want) {
			t.Errorf("%s: got the trace %.300q, want the version and %q", end, got, want)
		}
		runAgent(t, dir, "close")
		if got, _ := Latest(dir); got != first {
			t.Errorf("%s: after another start: got %v, want still %v", end, got, first)
		}
	}
}

func TestStuckAgentLeavesATrace(t *testing.T) {
	dir := t.TempDir()
	runAgent(t, dir, "stuck")
	runAgent(t, dir, "close")

	got, _ := Latest(dir)
	if !got.Stuck || !strings.Contains(testkit.Read(t, got.Trace), "goroutine 1 [select]") {
		t.Errorf("got %+v, want a stuck agent with its stacks in the trace", got)
	}

	runAgent(t, dir, "panic")
	runAgent(t, dir, "close")
	if got, _ := Latest(dir); got.Stuck {
		t.Errorf("after a panic: got %+v, want a plain crash", got)
	}
}

func TestKillKeepsTheEarlierTrace(t *testing.T) {
	dir := t.TempDir()
	for _, end := range []string{"panic", "kill", "close"} {
		runAgent(t, dir, end)
	}
	if got, ok := Latest(dir); !ok || got.Trace != "" {
		t.Errorf("got %v, %t; want a crash without a trace", got, ok)
	}
	if len(startOfTrace(filepath.Join(dir, folder, traceFile))) == 0 {
		t.Error("got no trace of the panic, want it kept")
	}
}

func TestEndsThatAreNoCrash(t *testing.T) {
	dir := t.TempDir()
	runAgent(t, dir, "kill")
	testkit.Write(t, filepath.Join(dir, folder, runningFile), "the boot before a power cut\n")
	for _, end := range []string{"kill while stopping", "close", "close"} {
		runAgent(t, dir, end)
		if got, ok := Latest(dir); ok {
			t.Fatalf("before %s: got the crash %v, want none", end, got)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("got the files %v, %v; want none", left, err)
	}
}

func TestStopOnReadOnlyDiskIsNoCrash(t *testing.T) {
	dir := t.TempDir()
	w := &Watcher{filepath.Join(dir, folder)}
	runAgent(t, dir, "close without write access")
	testkit.Must(t, os.Chmod(w.dir, 0o700))
	marker := w.stopMarker()

	runAgent(t, dir, "kill")
	if got, ok := Latest(dir); ok {
		t.Errorf("got the crash %v, want none", got)
	}
	if _, err := os.Stat(marker); marker == "" || err == nil {
		t.Errorf("got the marker %q, %v; want one that was removed", marker, err)
	}

	runAgent(t, dir, "close")
	if _, ok := Latest(dir); !ok {
		t.Error("got no crash, want the later kill to count")
	}
}
