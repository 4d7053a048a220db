package peer_test

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// mark begins every marker of [blogJob], and stands for a password.
const mark = "MARK"

func TestNoPasswordReachesTheLog(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	testkit.Must(t, err)
	defer file.Close()

	options := peertest.Options{Nodes: 2, Driver: "docker", Tunnels: true, DebugLog: file}
	peertest.Test(t, options, func(t *testing.T, c *peertest.Cluster) {
		c.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) {
			cfg.Webhooks = peertest.OutsideService(func(w http.ResponseWriter, r *http.Request) {
				http.Error(w, r.URL.String(), http.StatusInternalServerError)
			})
		})
		dial := c.Nodes[0].Agent.ServeAPI()
		client, err := rest.NewClientWithDialers([]string{"127.0.0.1:7070"}, "", map[string]rest.DialFunc{"127.0.0.1:7070": dial})
		testkit.Must(t, err)

		c.Did(client.AddReceiver(t.Context(), api.ReceiverRequest{URL: "https://ann:MARK@hook.test/MARK?key=MARK"}))
		c.Did(client.SetSecret(t.Context(), api.LoginPrefix+"registry.test", []byte(`{"username":"ann","password":"MARK"}`), api.SecretOptions{}))
		deployFailures(t, c)
		runMarkedCommands(t, c, client)
		sendMarkedRequests(t, dial)
	})

	log, err := os.ReadFile(file.Name())
	testkit.Must(t, err)
	for line := range strings.Lines(string(log)) {
		if strings.Contains(line, mark) {
			t.Errorf("got a password in %s", line)
		}
	}
	for _, want := range []string{"command=mysql", "pre_stop failed", "post_start failed", "failed to notify", "status=400", "level=debug"} {
		if !strings.Contains(string(log), want) {
			t.Errorf("got no line with %q, so the test misses that source", want)
		}
	}
}

// runMarkedCommands passes passwords to the commands of a task and of orch exec, and has an engine's errors quote them.
func runMarkedCommands(t *testing.T, c *peertest.Cluster, client *rest.Client) {
	c.Play(func(spec runtime.Spec) fake.Behaviour {
		if spec.Image == "proxied" {
			err := errors.New(`Get "https://registry.test/v2/?sig=MARK": proxyconnect http://ann:MARK@proxy.test: EOF, after MARK`)
			return fake.Behaviour{PullErr: err, StartErr: err}
		}
		return fake.Behaviour{}
	})
	for _, name := range []string{"db", "proxied"} {
		job := peertest.Container(name, name, 1)
		job.Resources.CPUs = 100
		job.Pull = "never"
		job.Command = []string{"mysqld", "-pMARK"}
		job.Labels = map[string]string{"dsn": "mysql://ann:MARK@db"}
		job.PreStop = []api.Hook{{Command: []string{"false", "-pMARK"}}}
		c.Did(client.Put(t.Context(), job, api.WriteOptions{}))
	}
	c.Pass(time.Minute)

	for _, command := range [][]string{{"mysql", "-pMARK"}, {"mysql -pMARK"}, {"PW=MARK", "mysql"}, {"sh", "-c", "echo MARK"}} {
		exec := api.Exec{Command: command, Env: map[string]string{"PW": mark}}
		c.Did(client.Exec(t.Context(), "db.0", exec, api.ExecClient{Stdout: io.Discard, Stderr: io.Discard}))
	}
	c.Did(client.Remove(t.Context(), "db", api.WriteOptions{}))
	c.Pass(time.Minute)
}

// sendMarkedRequests sends requests that a node refuses, with a password in each of their parts.
func sendMarkedRequests(t *testing.T, dial rest.DialFunc) {
	for _, line := range []string{
		`PUT /v1/jobs/bad {"image":"ann:MARK@registry.test/a b","env":{"=":"MARK"},"MARK":1}`,
		`PUT /v1/jobs/bad?password=MARK {}`,
		`GET /v1/jobs/orch-api-2-MARK?code=orch-code-MARK -`,
		`DELETE /v1/receivers/https:%2F%2Fhook.test%2FMARK -`,
	} {
		parts := strings.SplitN(line, " ", 3)
		for _, token := range []string{"", "Bearer MARK"} {
			conn, err := dial(t.Context())
			testkit.Must(t, err)
			request, err := http.NewRequestWithContext(t.Context(), parts[0], "http://127.0.0.1:7070"+parts[1], strings.NewReader(parts[2]))
			testkit.Must(t, err)
			request.Close = true
			request.Header.Set("Content-Type", "application/json")
			if token != "" {
				request.Header.Set("Authorization", token)
			}
			testkit.Must(t, request.Write(conn))
			_, _ = io.Copy(io.Discard, conn) // only the log matters
			_ = conn.Close()
		}
	}
}
