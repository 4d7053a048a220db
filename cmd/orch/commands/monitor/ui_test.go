package monitor_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands/monitor"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestUI(t *testing.T) {
	open, closed := clitest.OverTheWire(t, clitest.ExampleCluster(), ""), clitest.OverTheWire(t, clitest.ExampleCluster(), "secret")
	for _, c := range []struct {
		name, line, ssh string
		out, err        string // expressions
		code            int
	}{
		{name: "on loopback", line: "--api " + open + " ui", out: `^http://` + open + `/#orch-code-\w{26}\n$`, err: `^$`},
		{name: "with a token", line: "--api " + closed + " ui", out: `^http://` + closed + `/#orch-code-\w{26}\n$`, err: `^$`},
		{name: "behind a proxy", line: "--api " + open + " ui --url https://orch.example/x/",
			out: `^https://orch\.example/x/#orch-code-\w{26}\n$`, err: `^$`},
		{name: "over SSH", line: "--api " + open + " ui", ssh: "192.0.2.1 5 203.0.113.7 22", out: `^http://` + open,
			err: `ssh -NL \d+:` + open + ` root@203\.0\.113\.7\n$`},
		{name: "no address", line: "--api " + open + " ui --url orch.example", out: `^$`, err: `such as https://`, code: exit.Usage},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := clitest.Call(nil, clitest.Setup{Env: map[string]string{"ORCH_TOKEN": "secret", "SSH_CONNECTION": c.ssh}, Args: strings.Fields(c.line)})
			if got.Code != c.code || !regexp.MustCompile(c.out).MatchString(got.Out) || !regexp.MustCompile(c.err).MatchString(got.Err) {
				t.Errorf("got %s\nwant %d, %s and %s", got.Text(), c.code, c.out, c.err)
			}
		})
	}
}

// TestUIOfASocket opens the page of an API on a Unix socket, as a browser does.
func TestUIOfASocket(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "api")
	l, err := net.Listen("unix", socket)
	testkit.Must(t, err)
	s := rest.NewServer(rest.Config{Service: clitest.ExampleCluster(), View: func() api.View { return api.View{} }, Log: testkit.Quiet()}).HTTP()
	go func() { _ = s.Serve(l) }()
	t.Cleanup(func() { _ = s.Close() })

	ctx, cancel := context.WithCancel(t.Context())
	at, ended := make(lines, 10), make(chan error, 1)
	env := clitest.NewEnv(nil)
	env.Stdout = at

	// The client's current node is down, so the proxy has to switch to the next one.
	node, err := rest.NewClient([]string{"unix://" + socket + "-down", "unix://" + socket}, "")
	if err != nil {
		t.Fatal(err)
	}
	go func() { ended <- monitor.ProxyUI(ctx, env, node) }()
	page := strings.TrimSpace(<-at)
	for url, want := range map[string]int{page: http.StatusOK, page + "v1/jobs": http.StatusOK,
		page[:strings.LastIndex(page[:len(page)-1], "/")+1]: http.StatusNotFound} {
		if got, _ := clitest.Fetch(t, url); got != want {
			t.Errorf("GET %s = %d, want %d", url, got, want)
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("after Ctrl-C: %v", err)
	}
}

// The socket treats a client without a token as an admin, but the proxy keeps the browser to the command's token.
func TestUIGrantsNoMoreThanItsToken(t *testing.T) {
	const token = api.TokenPrefix + "READ"
	socket := filepath.Join(t.TempDir(), "api")
	l, err := net.Listen("unix", socket)
	testkit.Must(t, err)
	s := rest.NewServer(rest.Config{
		Service: clitest.ExampleCluster(), View: func() api.View { return api.View{} }, Log: testkit.Quiet(),
		Tokens: func(value string) (api.Token, bool) {
			return api.Token{Name: "viewer", Role: api.ReadRole}, value == token
		},
	}).HTTP()
	go func() { _ = s.Serve(l) }()
	t.Cleanup(func() { _ = s.Close() })

	at := make(lines, 10)
	env := clitest.NewEnv(map[string]string{"ORCH_API": "unix://" + socket, "ORCH_TOKEN": token})
	env.Stdout = at
	cmd := monitor.NewUICommand(env)
	cmd.SetArgs([]string{})
	go func() { at <- fmt.Sprint(cmd.ExecuteContext(t.Context())) }()
	page := strings.TrimSpace(<-at)

	for _, test := range []struct {
		method, path, header, value string
		want                        int
	}{
		{"GET", "v1/jobs", "Accept", "*/*", 200},
		{"GET", "v1/jobs", "Host", "localhost:8000", 200},
		{"GET", "v1/jobs", "Host", "other.example", 421},
		{"GET", "v1/tokens", "Accept", "*/*", 403},
		{"GET", "v1/tokens", "Authorization", "Bearer other", 403},
		{"GET", "v1/tokens", "Connection", "Authorization", 403},
		{"POST", "v1/session/code", "Sec-Fetch-Site", "same-origin", 200},
		{"POST", "v1/session/code", "Origin", "http://other.example", 403},
	} {
		req, err := http.NewRequest(test.method, page+test.path, nil)
		testkit.Must(t, err)
		req.Header.Set(test.header, test.value)
		req.Host = req.Header.Get("Host")
		res, err := http.DefaultClient.Do(req)
		testkit.Must(t, err)
		testkit.Must(t, res.Body.Close())
		if res.StatusCode != test.want {
			t.Errorf("%s %s with %s: %s: got %d, want %d", test.method, test.path, test.header, test.value, res.StatusCode, test.want)
		}
	}
}

// lines has what is written to it.
type lines chan string

func (l lines) Write(b []byte) (int, error) {
	l <- string(b)
	return len(b), nil
}

func TestUIReportsWhyItCannotConnect(t *testing.T) {
	at, messages := make(lines, 10), make(lines, 10)
	env := clitest.NewEnv(nil)
	env.Stdout, env.Stderr = at, messages
	socket := filepath.Join(t.TempDir(), "gone")
	node, err := rest.NewClient([]string{"unix://" + socket}, "")
	testkit.Must(t, err)
	go func() { _ = monitor.ProxyUI(t.Context(), env, node) }()
	page := strings.TrimSpace(<-at)
	<-messages // the greeting

	for range 3 {
		if got, _ := clitest.Fetch(t, page); got != http.StatusBadGateway {
			t.Errorf("got status %d, want 502", got)
		}
	}
	if got := len(messages); got != 1 {
		t.Fatalf("got %d messages, want 1", got)
	}
	if got, want := <-messages, "no such file"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}
