package systemd_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/runtime/docker/tinyimage/loadgen"
)

// startLoad starts a command that runs "tiny load URL" and passes its standard input on, as "docker exec -i" does. It returns when
// requests are being sent. stop ends the load, and waits for the open requests.
func startLoad(t testing.TB, cmd *exec.Cmd) (stop func() loadgen.Result) {
	t.Helper()
	stdin, err := cmd.StdinPipe()
	must(t, err)
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	must(t, cmd.Start())
	out := bufio.NewReader(stdout)
	if _, err := out.ReadString('\n'); err != nil {
		err = cmd.Wait()
		t.Fatalf("the load has not begun: %v: %s", err, &stderr)
	}
	return func() (r loadgen.Result) {
		t.Helper()
		must(t, stdin.Close())
		err := json.NewDecoder(out).Decode(&r)
		if err := errors.Join(err, cmd.Wait()); err != nil {
			t.Fatalf("the load has no result: %v: %s", err, &stderr)
		}
		return r
	}
}
