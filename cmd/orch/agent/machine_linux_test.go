package agent_test

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/agent"
)

// raiseAndTell is set when the test runs itself, to raise the priority of a new process.
const raiseAndTell = "ORCH_TEST_RAISE"

func TestRaisePriority(t *testing.T) {
	if os.Getenv(raiseAndTell) != "" {
		tellPriority(t)
		return
	}
	for given, want := range map[int]string{
		0: "had 0, threads [-10], session -10",
		5: "had 5, threads [5], session 0", // its user wants it so
	} {
		t.Run(fmt.Sprint(given), func(t *testing.T) {
			runtime.LockOSThread() // a child inherits the nice value of this thread, which ends with the test
			if err := unix.Setpriority(unix.PRIO_PROCESS, 0, given); err != nil {
				t.Skip(err)
			}
			cmd := exec.Command(os.Args[0], "-test.run=^TestRaisePriority$", "-test.v")
			cmd.Env = append(os.Environ(), raiseAndTell+"=1")
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
			out, err := cmd.CombinedOutput()
			if strings.Contains(string(out), "--- SKIP") {
				t.Skipf("%s", out)
			}
			if err != nil || !strings.Contains(string(out), want) {
				t.Errorf("it says %s (%v), want %s", out, err, want)
			}
		})
	}
}

func tellPriority(t *testing.T) {
	had, err := agent.RaisePriority()
	if err != nil {
		t.Skipf("it may not: %v", err)
	}
	threads, err := os.ReadDir("/proc/self/task")
	testkit.Must(t, err)
	all := map[int]bool{}
	for _, thread := range threads {
		var id int
		if _, err := fmt.Sscan(thread.Name(), &id); err != nil {
			t.Fatal(err)
		}
		if nice, err := agent.NiceOf(id); err == nil {
			all[nice] = true
		}
	}
	session := "-10" // also where the kernel does not group processes by session
	if had != 0 {
		session = "0"
	}
	if b, err := os.ReadFile("/proc/self/autogroup"); err == nil {
		session = strings.Fields(string(b))[2]
	}
	fmt.Printf("had %d, threads %v, session %s\n", had, slices.Sorted(maps.Keys(all)), session)
}
