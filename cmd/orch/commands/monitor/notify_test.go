package monitor_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// addsReceivers is a client that notes which receivers it is asked to add.
type addsReceivers struct {
	console.Client
	added *[]api.ReceiverRequest
}

func (c addsReceivers) AddReceiver(_ context.Context, r api.ReceiverRequest) (api.Receiver, error) {
	*c.added = append(*c.added, r)
	return api.Receiver{Name: "r", ClusterName: r.ClusterName, Format: r.Format, Host: "h.example"}, nil
}

func TestNotifyAdd(t *testing.T) {
	const a, b = "https://h.example/hunter2", "https://h.example/hunter3"
	type requests = []api.ReceiverRequest
	for _, c := range []struct {
		line, stdin string
		want        requests
		err         string // part of the usage error
	}{
		{"add " + a, "", requests{{URL: a}}, ""},
		{"add --format ntfy --name phone", "\ufeff" + a + "\r\n", requests{{URL: a, Name: "phone", Format: "ntfy"}}, ""},
		{"add --heartbeat - --name beat", b + "\n", requests{{URL: b, Name: "beat", Format: "heartbeat"}}, ""},
		{"add - --heartbeat " + b, a, requests{{URL: a}, {URL: b, Format: "heartbeat"}}, ""},
		{"add - --cluster-name home --heartbeat " + b, a, requests{{URL: a, ClusterName: "home"}, {URL: b, Format: "heartbeat"}}, ""},
		{"add --cluster-name home --heartbeat " + b, "", nil, "--cluster-name does not apply"},
		{"add " + a + " --cluster-name " + b, "", nil, "letters, digits"},
		{"add", "", nil, "a URL is required"},
		{"add", a + "\n" + b, nil, "one line"},
		{"add " + a + " " + b, "", nil, "expected one URL"},
		{"add h.example/hunter2", "", nil, "begins with https://"},
		{"add https://h.example:99999/hunter2", "", nil, "the port must be"},
		{"add " + a + strings.Repeat("x", api.MaxReceiverURL), "", nil, "at most 2048"},
		{"add " + a + " --heartbeat ftp://hunter3", "", nil, "begins with https://"},
		{"add - --heartbeat -", a, nil, "must have different URLs"},
		{"add --heartbeat " + b + " --format slack", "", nil, "--format does not apply"},
		{"add " + a + " --format " + b, "", nil, "must be ntfy"},
		{"add " + a + " --name " + b, "", nil, "letters, digits"},
		{"rm " + a, "", nil, "invalid receiver name"},
	} {
		var added requests
		var out, errs strings.Builder
		env := &console.Env{
			Stdin: strings.NewReader(c.stdin), Stdout: &out, Stderr: &errs,
			Getenv: func(string) string { return "" }, IsTerminal: func(any) bool { return false },
			Connect: func([]string, string) (console.Client, error) {
				return addsReceivers{Client: clitest.NewCluster(nil), added: &added}, nil
			},
		}
		code, want := commands.Execute(t.Context(), env, strings.Fields("--api 127.0.0.1:1 notify "+c.line)), exit.Done
		if c.err != "" {
			want = exit.Usage
		}
		if code != want || !slices.Equal(added, c.want) || !strings.Contains(errs.String(), c.err) {
			t.Errorf("%.80s: got exit %d, %v and %q, want %d, %v and %q", c.line, code, added, errs.String(), want, c.want, c.err)
		}
		if all := out.String() + errs.String(); strings.Contains(all, "hunter") {
			t.Errorf("%.80s prints a URL: %s", c.line, all)
		}
	}
}
