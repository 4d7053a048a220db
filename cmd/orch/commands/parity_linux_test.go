package commands_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A parityCase is a command for which the node has a warning or a refusal. Package warnings tests the checks themselves.
//
// In a command line, the text after " <<< " is a Compose file for the project shop. A line of setup may also be a request.
type parityCase struct {
	nodes int      // the default is 1; the nodes are named n0, n1 and so on
	setup []string // each has to succeed, unless it begins with "!"

	command string
	exit    int
	finding string // the command prints it exactly once
}

const (
	shopWithOneService = "deploy <<< services: {web: {image: 'app:1'}}"
	guardedWiki        = "run -d --name wiki --domain a.lan,allow=10.0.0.0/8 app:1"
	loginService       = "run -d --name login app:1"
	wikiWithLogin      = "run -d --name wiki --domain a.lan,forward-auth=login:80 app:1"
	lostLogin          = "a.lan now rejects all requests, because its login service login is not running"
)

var parityCases = map[string]parityCase{
	"omitted copies": {
		nodes:   2,
		setup:   []string{"run --name db -v data:/data --copies 1 --copy-every 10s db:1"},
		command: "update db --copies 0",
		finding: "volume data will lose 1 of its copies",
	},
	"mistyped volume": {
		setup:   []string{"run --name db -v data:/data db:1"},
		command: "update db -v dtaa:/data",
		finding: "db.0 no longer uses volume data, which stays on node n0",
	},
	"replicas that share uploads": {
		setup:   []string{"run --name web -v uploads:/uploads app:1"},
		command: "update web --replicas 3",
		finding: "the tasks of job web share the volume uploads",
	},
	"volumes on two nodes": {
		nodes: 2,
		setup: []string{
			"run --name a -v va:/a --constraint node.name==n0 app:1",
			"run --name b -v vb:/b --constraint node.name==n1 app:1",
			"rm a b",
		},
		command: "run -d --name db -v va:/a -v vb:/b db:1",
		finding: "cannot start, because volume va is on node n0 and volume vb is on node n1",
	},
	"volume of another project": {
		setup:   []string{"run --project shop_db --name old -v shop_db_data:/data app:1", "rm old"},
		command: "deploy <<< {services: {db: {image: 'db:1', volumes: ['db_data:/data']}}, volumes: {db_data: {}}}",
		finding: "db uses the volume shop_db_data of project shop_db",
	},
	"drain of a directory": {
		nodes: 2,
		setup: []string{
			"node cordon n1",
			"run --name db --mount source=data,target=/data,volume-opt=type=none,volume-opt=o=bind,volume-opt=device=/srv/db db:1",
		},
		command: "node drain -d n0",
		finding: "/srv/db on n0 will be outdated or empty",
	},
	"leftover step": {
		setup: []string{
			"deploy <<< {services: {db: {image: 'db:1', volumes: ['data:/data']}}, volumes: {data: {}}}",
			"!deploy <<< {services: {db: {image: 'db:1', volumes: ['data:/data'], pre_start: [{command: fail}]}}, volumes: {data: {}}}",
		},
		command: "restart shop-db-pre-start", exit: exit.Refused,
		finding: "this pre_start step would write to shop_data while job shop-db uses it",
	},
	"removed guard of another job": {
		setup:   []string{guardedWiki, "run -d --name api --domain a.lan/api app:1"},
		command: "rm wiki", exit: exit.Refused,
		finding: "a.lan/api is protected by allow=10.0.0.0/8",
	},
	"bypassed guard": {
		setup:   []string{guardedWiki},
		command: "run --name api -p 8080:80 --domain a.lan/api app:1",
		finding: "job api also publishes port 8080, which bypasses the access rules of a.lan",
	},
	"login service stopped": {
		setup:   []string{loginService, wikiWithLogin},
		command: "stop login",
		finding: lostLogin,
	},
	"lost internal network": {
		setup: []string{
			"network isolate --yes", "run --name edge --network proxy app:1",
			"run --name mark --network proxy -l orch.internal-networks=proxy app:1",
		},
		command: "rm mark",
		finding: "edge can now reach the LAN and the internet",
	},
	"missing secret": {
		command: "deploy <<< {services: {web: {image: 'app:1', secrets: [key]}}, secrets: {key: {external: true}}}", exit: exit.NotFound,
		finding: `secret "key" does not exist`,
	},
	"placeholder as a value": {
		setup:   []string{"run --name web -e PW=secret app:1"},
		command: "apply <<< {name: web, image: 'app:1', env: {PW: (hidden)}}", exit: exit.Usage,
		finding: "the placeholder (hidden)",
	},
	"job of another project": {
		setup:   []string{"run --project blog --name shop-web app:1"},
		command: shopWithOneService, exit: exit.Refused,
		finding: "job shop-web already exists and does not belong to project shop",
	},
	"project from elsewhere": {
		setup:   []string{"run --project shop --name shop-web -l orch.origin=example.com/ann/shop app:1"},
		command: shopWithOneService, exit: exit.Refused,
		finding: "project shop already exists: it was deployed from example.com/ann/shop",
	},
	"locked project": {
		setup:   []string{shopWithOneService, `POST /v1/projects/shop/lock {"action":"take","by":"ann@laptop","deploy":"K7QW2M4X"}`},
		command: "deploy --timeout 2s <<< services: {web: {image: 'app:2'}}", exit: exit.Waiting,
		finding: "ann@laptop",
	},
	"only canaries": {
		setup:   []string{"run --name web --replicas 2 app:1"},
		command: "update web --image app:2 --canary 2", exit: exit.Usage,
		finding: "canary 2 would replace every task: the job has only 2 tasks",
	},
	"batch job starts over": {
		setup:   []string{"run -d --name import --type batch app:1"},
		command: "update -d import -e A=1",
		finding: "restarts batch job import from the beginning, repeating 1 task",
	},
}

func TestCommandsPrintEachFindingOnce(t *testing.T) {
	for name, c := range parityCases {
		t.Run(name, func(t *testing.T) {
			c.afterSetup(t, func(r *parityRig) {
				got := r.command(c.command).Want(r.T, c.exit)
				if n := strings.Count(got.Err, c.finding); n != 1 {
					r.T.Errorf("got\n%swith the finding %q %d times, want it once", got.Transcript(), c.finding, n)
				}
			})
		})
	}
}

func TestEndingAllJobsOfADomainHasNoWarning(t *testing.T) {
	parityCase{setup: []string{loginService, wikiWithLogin}}.afterSetup(t, func(r *parityRig) {
		if got := r.command("rm login wiki").Want(r.T, exit.Done); strings.Contains(got.Err, "warning") {
			r.T.Errorf("got %q, want no warning", got.Err)
		}
	})
}

func TestOverrides(t *testing.T) {
	const (
		inBlog = `PUT /v1/jobs/web%s {"image":"app:1","labels":{"orch.project":"blog"}}`
		hidden = `PUT /v1/jobs/web%s {"image":"app:1","labels":{"orch.project":"blog"},"env":{"PW":"(hidden)"}}`
	)
	parityCase{setup: []string{"run --project shop --name web app:1"}}.afterSetup(t, func(r *parityRig) {
		for _, step := range []struct {
			request, query string
			status         int
			code           api.Code
		}{
			{inBlog, "?dry_run=true", http.StatusConflict, api.ProjectChanged},
			{inBlog, "", http.StatusConflict, api.ProjectChanged},
			{inBlog, "?accept=everything", http.StatusUnprocessableEntity, api.Invalid},
			{inBlog, "?accept=other_data,project_changed", http.StatusOK, ""},
			{hidden, "", http.StatusUnprocessableEntity, api.HiddenValue},
			{hidden, "?accept=hidden_value", http.StatusOK, ""},
		} {
			request := fmt.Sprintf(step.request, step.query)
			if got := r.send(splitRequest(request)); got.status != step.status || got.Code != step.code {
				r.T.Errorf("%s: got status %d and %s, want %d %s", request, got.status, got.body, step.status, step.code)
			}
			r.Pass(10 * time.Second)
		}

		// What is already stored holds nothing up, and neither does what the user names.
		for _, line := range []string{"scale web=2", "restart web", "update web --project shop -e PW=secret", "rollback web"} {
			r.command(line).Want(r.T, exit.Done)
			r.Pass(10 * time.Second)
		}
	})
}

func TestOrdinaryRequestsHaveNoWarnings(t *testing.T) {
	const job = `{"image":"db:1","labels":{"orch.project":"shop"},"copies":1,` +
		`"volumes":[{"type":"volume","source":"data","target":"/data"}],"domains":[{"name":"a.lan","allow":["10.0.0.0/8"]}]}`
	parityCase{nodes: 2}.afterSetup(t, func(r *parityRig) {
		for _, request := range []string{
			"PUT /v1/jobs/db " + job, "PUT /v1/jobs/db " + strings.Replace(job, "db:1", "db:2", 1), "POST /v1/jobs/db/restart",
			"POST /v1/jobs/db/stop", "POST /v1/jobs/db/restart", `POST /v1/jobs/db/scale {"replicas":0}`, "DELETE /v1/jobs/db",
		} {
			if got := r.send(splitRequest(request)); got.status >= http.StatusMultipleChoices || len(got.Warnings) > 0 {
				r.T.Errorf("%s: got status %d and %s, want success without warnings", request, got.status, got.body)
			}
			r.Pass(10 * time.Second)
		}
	})
}

// A parityRig sends commands and requests to the first node. A container with the command "fail" exits with an error.
type parityRig struct {
	*peertest.Cluster
	dial rest.DialFunc
	dir  string // for the Compose file
}

func (c parityCase) afterSetup(t *testing.T, test func(*parityRig)) {
	options := peertest.Options{Nodes: max(c.nodes, 1), Volumes: true, OwnOracle: true, Silent: true}
	peertest.Test(t, options, func(t *testing.T, cluster *peertest.Cluster) {
		r := &parityRig{Cluster: cluster, dial: cluster.Nodes[0].Agent.ServeAPI(), dir: t.TempDir() + "/shop"}
		testkit.Must(t, os.Mkdir(r.dir, 0o755))
		r.Play(func(s runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: slices.Equal(s.Command, []string{"fail"}), RunFor: time.Second, ExitCode: 1}
		})

		for _, line := range c.setup {
			r.prepare(line)
			r.Pass(5 * time.Second)
		}
		test(r)
	})
}

// prepare executes one line of a case's setup.
func (r *parityRig) prepare(line string) {
	if method, path, body := splitRequest(line); strings.HasPrefix(path, "/v1/") {
		if got := r.send(method, path, body); got.status >= http.StatusMultipleChoices {
			r.T.Fatalf("%s: got status %d and %s, want success", line, got.status, got.body)
		}
		return
	}

	line, fails := strings.CutPrefix(line, "!")
	if got := r.command(line); (got.Code != exit.Done) != fails {
		r.T.Fatalf("got\n%swant a failure: %t", got.Transcript(), fails)
	}
}

func (r *parityRig) command(line string) clitest.Result {
	line, file, hasFile := strings.Cut(line, " <<< ")
	if hasFile {
		path := r.dir + "/compose.yaml"
		testkit.Write(r.T, path, file)
		line += " " + path
	}
	return runOn(r.T, r.dial, line)
}

func splitRequest(request string) (method, path string, body []byte) {
	method, tail, _ := strings.Cut(request, " ")
	path, text, _ := strings.Cut(tail, " ")
	return method, path, []byte(text)
}

// A reply is an HTTP response, with the fields of its body that report findings.
type reply struct {
	status int
	body   []byte

	Warnings []api.Warning
	Code     api.Code
}

// send makes a request as curl would, without the Go client.
func (r *parityRig) send(method, path string, body []byte) reply {
	request, err := http.NewRequestWithContext(r.T.Context(), method, "http://127.0.0.1:7070"+path, bytes.NewReader(body))
	testkit.Must(r.T, err)
	request.Header.Set("Content-Type", "application/json")

	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return r.dial(ctx) }
	response, err := (&http.Transport{DisableKeepAlives: true, DialContext: dial}).RoundTrip(request)
	testkit.Must(r.T, err)
	defer response.Body.Close()

	got := reply{status: response.StatusCode}
	got.body, err = io.ReadAll(response.Body)
	testkit.Must(r.T, err)
	if len(got.body) > 0 {
		testkit.Must(r.T, json.Unmarshal(got.body, &got))
	}
	return got
}
