package job_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// TestRefusals wants the right exit code, error and hint when a node refuses a request or
// cannot be reached.
func TestRefusals(t *testing.T) {
	f := clitest.ExampleCluster()
	address := clitest.OverTheWire(t, f, "secret")
	stranger := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Write([]byte("<html>Hello</html>"))
	}))
	defer stranger.Close()
	refusing := httptest.NewServer(http.NotFoundHandler())
	defer refusing.Close()
	const right = "secret"
	for _, c := range []struct {
		line  string
		api   string
		token string
		code  int
		words string
		hint  string
	}{
		{"ps nosuch", address, right, exit.NotFound, "cannot list tasks: there is no job nosuch", "orch jobs"},
		{"ps -f node=nosuch", address, right, exit.NotFound, "there is no node nosuch", "orch nodes"},
		{"ps -f job=nosuch -o csv", address, right, exit.NotFound, "there is no job nosuch", "orch jobs"},
		{"explain nosuch", address, right, exit.NotFound, "cannot explain nosuch", "orch jobs"},
		{"scale nosuch=3", address, right, exit.NotFound, "cannot scale nosuch", "orch jobs"},
		{"stop nosuch", address, right, exit.NotFound, "cannot stop nosuch", "orch jobs"},
		{"restart nosuch", address, right, exit.NotFound, "cannot restart nosuch", "orch jobs"},
		{"rm nosuch", address, right, exit.NotFound, "cannot remove nosuch", "orch jobs"},
		{"node drain nosuch", address, right, exit.NotFound, "cannot drain nosuch", "orch nodes"},
		{"node resume nosuch", address, right, exit.NotFound, "cannot resume nosuch", "orch nodes"},
		{"node rm nosuch", address, right, exit.NotFound, "cannot remove nosuch", "orch nodes"},
		{"node rm vps1", address, right, exit.Refused, "node vps1 is alive", "orch node drain"},
		{"run --name web nginx", address, right, exit.Refused, "cannot run web: the job already exists (version 4", "--name"},

		{"ps", address, "wrong", exit.Forbidden, "cannot list tasks", "ORCH_TOKEN"},
		{"ps", address, "", exit.Forbidden, "cannot list tasks", "ORCH_TOKEN"},
		{"run --name api nginx", address, "wrong", exit.Forbidden, "cannot run api", "ORCH_TOKEN"},
		{"rm web", address, "wrong", exit.Forbidden, "cannot remove web", "ORCH_TOKEN"},
		{"ps", address, "a\nb", exit.Usage, "the token has a line break", "--help"},

		{"ps", testkit.Nobody(t), right, exit.Unreachable, "cannot connect to the orch API", "is the agent running?"},
		{"run --name api nginx", testkit.Nobody(t), right, exit.Unreachable, "cannot run api", "orch start"},
		{"rm web", testkit.Nobody(t), right, exit.Unreachable, "cannot remove web", "orch start"},
		{"node drain vps1", testkit.Nobody(t), right, exit.Unreachable, "cannot drain vps1", "orch start"},
		{"leave", testkit.Nobody(t), right, exit.Unreachable, "cannot leave", "orch start"},
		{"ps", "/nosuch.sock", right, exit.Usage, "ORCH_API: ", "--help"},
		{"ps", "unix:///nosuch.sock", right, exit.Unreachable, "cannot connect to the orch API", "orch start"},
		{"ps", "vps1", right, exit.Usage, "ORCH_API: api address \"vps1\": the port is missing", "--help"},
		{"ps", "vps1:99999", right, exit.Usage, "ORCH_API: ", "--help"},
		{"ps", "http://", right, exit.Usage, "the host is missing", "--help"},
		{"ps", "ftp://vps1:7070", right, exit.Usage, "the scheme must be https, http or unix", "--help"},
		{"ps", strings.TrimPrefix(stranger.URL, "http://"), right, exit.Error, "responded, but is not an orch API", ""},
		{"ps", strings.TrimPrefix(refusing.URL, "http://"), right, exit.Error, "unexpected response 404 Not Found (is this the address of an orch API?)", ""},
	} {
		got := clitest.Call(nil, clitest.Setup{Env: map[string]string{"ORCH_API": c.api, "ORCH_TOKEN": c.token}, Args: strings.Fields(c.line)})
		got.Want(t, c.code).WantOut(t, "")
		first, rest, _ := strings.Cut(got.Err, "\n")
		if !strings.HasPrefix(first, "error: ") || !strings.Contains(first, c.words) || !strings.Contains(rest, c.hint) ||
			c.hint != "" && !strings.HasPrefix(rest, "hint: ") {
			t.Errorf("orch %s at %s: got %q, want %q and the hint %q", c.line, c.api, got.Err, c.words, c.hint)
		}
		if strings.Count(got.Err, "\n") > 2 || strings.Contains(got.Err, "api.") || strings.Contains(got.Err, "rest.") {
			t.Errorf("orch %s at %s: got %q, want two lines without words of the program's inside", c.line, c.api, got.Err)
		}
		if len(f.Calls) > 0 {
			t.Fatalf("orch %s at %s: something was written: %q", c.line, c.api, f.Calls)
		}
	}
}
