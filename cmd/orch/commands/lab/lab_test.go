package lab_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestFailedLabUpWarnsAboutTheShell(t *testing.T) {
	for line, want := range map[string]bool{"up -n 0": true, "up --nodse 3": true, "up five": true, "slow n1 soon": false} {
		got := clitest.Orch(&clitest.Fake{}, strings.Fields("lab "+line)...)
		warns := strings.Contains(got.Err, "warning: this shell was not switched to a lab")
		if got.Code != exit.Usage || got.Out != "" || warns != want {
			t.Errorf("orch lab %s: got %s\nwant a usage error, no output, and the warning: %t", line, got.Text(), want)
		}
	}
}

// mockOrch logs each command with the cluster that it would reach, and fails for the command that begins with $FAIL.
const mockOrch = `#!/bin/sh
echo "$1 $2 @${ORCH_API-}${ORCH_CONTEXT-}${ORCH_TOKEN-}" >>log
case "$*" in
"$FAIL"*) exit 3 ;;
"lab up"*) echo export ORCH_API=a,b ;;
"lab unplug"*) : >unplugged ;;
"lab ls"*) printf 'n1,unplugged,a\nn2,up,b\n' ;;
"ps web --format"*) if [ -e unplugged ]; then echo n2; else echo n1; fi ;;
esac
`

// TestDemoStopsAtItsFirstError runs the demo in a shell that points at a real cluster.
func TestDemoStopsAtItsFirstError(t *testing.T) {
	script, err := filepath.Abs("../../../../scenarios/demo.sh")
	testkit.Must(t, err)
	testkit.Read(t, script) // so that go test does not use a cached result of another script

	const placed = "lab up @; run --name @a,b; ps web @a,b; ps web @a,b; "
	const repaired = placed + "lab unplug @a,b; lab ls @a,b; ps web @b; wait web @b; "
	for _, c := range []struct {
		fail string
		code int
		want string
	}{
		{"lab up", 3, "lab up @"},
		{"run", 3, "lab up @; run --name @a,b; lab down @a,b"},
		{"ps web --format", 3, placed + "lab down @a,b"},
		{"lab ls", 3, placed + "lab unplug @a,b; lab ls @a,b; lab down @a,b"},
		{"wait", 3, repaired + "lab down @b"},
		{"nothing", 0, repaired + "ps web @b; lab down @b"},
	} {
		dir := t.TempDir()
		testkit.Must(t, os.Mkdir(filepath.Join(dir, "bin"), 0o700))
		testkit.Must(t, os.WriteFile(filepath.Join(dir, "bin", "orch"), []byte(mockOrch), 0o700))

		demo := exec.CommandContext(t.Context(), "sh", script)
		demo.Dir = dir
		demo.Env = append(os.Environ(), "KEEP=", "FAIL="+c.fail, "ORCH_API=real", "ORCH_CONTEXT=real", "ORCH_TOKEN=real")
		out, err := demo.CombinedOutput()
		if _, exited := errors.AsType[*exec.ExitError](err); !exited {
			testkit.Must(t, err)
		}

		got := strings.ReplaceAll(strings.TrimSpace(testkit.Read(t, filepath.Join(dir, "log"))), "\n", "; ")
		if code := demo.ProcessState.ExitCode(); got != c.want || code != c.code {
			t.Errorf("if %s fails: got exit code %d after\n%s\nwant %d after\n%s", c.fail, code, got, c.code, c.want)
		}
		if quoted := `-- sh -c 'while :; do date; sleep 1; done'`; c.code == 0 && !strings.Contains(string(out), quoted) {
			t.Errorf("got\n%s\nwant the command with its quotes: %s", out, quoted)
		}
	}
}
