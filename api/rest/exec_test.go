package rest_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// A command has the same streams, controls and end over HTTP as without it.
func TestExec(t *testing.T) {
	both(t, func(t *testing.T, f *fake, svc api.Service) {
		var out, errs bytes.Buffer
		input := strings.Repeat("{input}", 100_000)
		e := api.Exec{Command: []string{"cat", "-"}, Env: map[string]string{"A": "b"}, User: "1:2", Workdir: "/", Stdin: true}
		end, err := svc.Exec(t.Context(), "web.0", e, api.ExecClient{Stdin: strings.NewReader(input), Stdout: &out, Stderr: &errs})
		equal(t, "end", end, api.ExecEnd{ExitCode: 2})
		equal(t, "error", err, nil)
		equal(t, "stdout", out.String() == "cat -"+input, true)
		equal(t, "stderr", errs.String(), "web.0")
		equal(t, "call", f.called(), []string{"exec web.0{[cat -] false map[A:b] 1:2 / false true false 0 0 false <nil> }"})

		control := make(chan api.ExecControl, 1)
		control <- api.ExecControl{Rows: 24, Cols: 80}
		end, err = svc.Exec(t.Context(), "web", api.Exec{Command: []string{"signal"}, TTY: true},
			api.ExecClient{Stdout: &out, Stderr: &errs, Control: control})
		equal(t, "control", end.Reason, "{24 80 }")
		equal(t, "error", err, nil)
		_, err = svc.Exec(t.Context(), "web", api.Exec{Command: []string{"fail"}}, api.ExecClient{Stdout: &out, Stderr: &errs})
		equal(t, "code", api.CodeOf(err), api.NotRunning)
		equal(t, "detail", err.Error(), "the task has ended")
	})
}

// When the client goes away, the context of the command ends.
func TestExecClientGone(t *testing.T) {
	f := newFake()
	client := dial(t, "", serve(t, f, nil).URL)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := client.Exec(ctx, "web.0", api.Exec{Command: []string{"signal"}},
		api.ExecClient{Stdout: cancelling(cancel), Stderr: &bytes.Buffer{}})
	equal(t, "the client's error", errors.Is(err, context.Canceled), true)
	equal(t, "the command's error", <-f.logEnded, context.Canceled)
}

// cancelling is called by each write.
type cancelling func()

func (c cancelling) Write(b []byte) (int, error) {
	c()
	return len(b), nil
}

// A POST answers with the output as text or as JSON lines.
func TestExecPost(t *testing.T) {
	url := serve(t, newFake(), nil).URL + "/v1/tasks/web.0/exec"
	res, body := ask(t, request(t, "POST", url, `{"command":["echo","a"]}`))
	equal(t, "text", body, "web.0echo a")
	equal(t, "exit code", res.Trailer.Get("Orch-Exit-Code"), "2")
	_, body = ask(t, request(t, "POST", url, `{"command":["echo","a"]}`, "Accept", "application/x-ndjson"))
	equal(t, "lines", body,
		`{"stream":"stderr","data":"web.0"}`+"\n"+`{"stream":"stdout","data":"echo a"}`+"\n"+`{"end":{"exit_code":2}}`+"\n")
	_, body = ask(t, request(t, "POST", url, `{"command":["fail"]}`, "Accept", "application/x-ndjson"))
	equal(t, "the last line", strings.HasSuffix(body, `{"error":"the task has ended","code":"not_running"}`+"\n"), true)
	for _, c := range []struct{ body, code string }{
		{`{}`, "invalid"}, {`{"command":[""]}`, "invalid"},
		{`{"command":["sh"],"tty":true}`, "invalid"}, {`{"command":["a\u0000"]}`, "invalid"},
		{`{"command":["ls"],"workdir":"a"}`, "invalid"},
		{`{"command":["ls"],"env":{"A=":""}}`, "invalid"}, {`{"cmd":["ls"]}`, "unknown_field"},
		{`{"command":["` + strings.Repeat("x", api.MaxExec) + `"]}`, "invalid"},
	} {
		res, body := ask(t, request(t, "POST", url, c.body))
		equal(t, c.body[:min(len(c.body), 50)], readProblem(t, res, body).Code, c.code)
	}
}

// A page of another site cannot open a WebSocket, whatever name it has for this machine.
func TestExecFromWebPages(t *testing.T) {
	f := newFake()
	url := serve(t, f, nil).URL
	upgrade := []string{"Connection", "Upgrade", "Upgrade", "websocket",
		"Sec-WebSocket-Version", "13", "Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=="}
	for _, c := range []struct {
		headers []string
		status  int
	}{
		{[]string{"Origin", "http://site.example"}, http.StatusForbidden},
		{[]string{"Origin", "null"}, http.StatusForbidden},
		{[]string{"Origin", "http://127.0.0.1:1"}, http.StatusForbidden},
		{[]string{"Sec-Fetch-Site", "cross-site"}, http.StatusForbidden},
		{[]string{"Origin", "http://site.example", "Host", "site.example"}, http.StatusMisdirectedRequest},
		{[]string{"Origin", url}, http.StatusSwitchingProtocols},
		{nil, http.StatusSwitchingProtocols},
	} {
		res := open(t, request(t, "GET", url+"/v1/tasks/web.0/exec", "", append(c.headers, upgrade...)...))
		res.Body.Close()
		equal(t, strings.Join(c.headers, " "), res.StatusCode, c.status)
	}
	equal(t, "calls", len(f.called()), 0)
}
