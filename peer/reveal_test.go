package peer_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// The markers in the jobs of the project blog.
const (
	markVariable = "MARKVARIABLE"
	markOption   = "MARKOPTION"
	markSecret   = "MARKSECRET"
	markCheck    = "MARKCHECK"
	markLog      = "MARKLOG"
	markLabel    = "5ec2e75ec2e7"
	markUpload   = "f11e5f11e5f11e5f11e5"
	markHook     = "false MARK HOOK" // a fake hook prints its command, which is public, but has other spacing there
	markInError  = "data: username"
)

// blogJob returns a job with a marker in every hidden value.
func blogJob(name string) api.Job {
	j := peertest.Container("blog-"+name, name, 1)
	j.Resources.CPUs = 100
	j.Pull = "never"
	j.StartTimeout = api.Duration(20 * time.Second)
	j.Labels = map[string]string{api.LabelProject: "blog", api.LabelBuild: markLabel, api.LabelPreStart: markLabel + "-" + markLabel}
	j.Env = map[string]string{"PASSWORD": markVariable}
	j.PreStop = []api.Hook{{Command: []string{"false", "MARK  HOOK"}, Env: j.Env}}
	j.Secrets = []api.SecretFile{{Secret: "blog_key", Path: "/run/secrets/key"}}
	j.Volumes = []api.Volume{{Type: "volume", Source: "blog_" + name, Target: "/data", Options: map[string]string{
		"type": "cifs", "device": "//nas/" + markOption, "o": "username=" + markOption + ",pass=" + markOption,
	}}}
	return j
}

// failAsNamed makes a container fail as its image says. The mount error is unfiltered, as earlier releases have stored it.
func failAsNamed(spec runtime.Spec) fake.Behaviour {
	b := fake.Behaviour{Output: []string{markLog}}
	switch spec.Image {
	case "mount":
		b.StartErr = fmt.Errorf("error while mounting volume '/v': failed to mount local volume: mount //nas/%s:/v, "+
			"data: username=%[1]s,pass=%[1]s: no such device", markOption)
	case "plugin":
		b.StartErr = errors.New("VolumeDriver.Mount: login failed for " + markOption)
	case "crash":
		b.Ends, b.RunFor, b.ExitCode = true, time.Second, 1
	case "sick":
		b.HealthyAfter = time.Second
	case "late":
		b.HealthyAfter = time.Hour
	}
	return b
}

// deployFailures deploys a job for each way to fail, and one whose updates fail in each way. It returns their names.
func deployFailures(t *testing.T, c *peertest.Cluster) (names []string) {
	ctx, node := t.Context(), c.Nodes[0]
	c.Play(failAsNamed)
	c.Did(node.Agent.SetSecret(ctx, "blog_key", []byte(markSecret), api.SecretOptions{}))

	jobs := map[string]api.Job{}
	begin := api.ReleaseBegin{Deploy: "K7QW2M4X"}
	for _, name := range []string{"mount", "plugin", "crash", "sick", "late", "hook", "upload", "updated"} {
		j := blogJob(name)
		switch name {
		case "hook":
			j.PostStart = j.PreStop
		case "upload":
			j.Volumes = []api.Volume{{Type: "image", Source: api.FilesImage + markUpload, Target: "/conf", ReadOnly: true}}
		case "updated":
			j.Update.FailureAction = "rollback"
			j.Volumes[0].ReadOnly = true // the update of a writer has no start timeout
		}
		jobs[name] = j
		names = append(names, j.Name)
		begin.Services = append(begin.Services, api.DeployedService{Name: name, Job: j.Name})
	}
	c.Did(node.Agent.LockProject(ctx, "blog", api.LockRequest{Deploy: begin.Deploy, Action: api.LockTake}))
	c.Did(node.Agent.BeginRelease(ctx, "blog", begin))
	for _, s := range begin.Services {
		c.Put(node, jobs[s.Name], api.WriteOptions{})
	}
	c.Did(node.Agent.EndRelease(ctx, "blog", api.ReleaseEnd{Deploy: begin.Deploy, Outcome: api.DeployFailed}))

	for _, name := range []string{"updated", "mount", "late", "hook"} {
		next := jobs["updated"]
		next.Image, next.PostStart = name, jobs[name].PostStart
		c.Put(node, next, api.WriteOptions{})
		for range 12 {
			c.Pass(10 * time.Second)
			failChecks(t, c)
		}
	}
	return names
}

func failChecks(t *testing.T, c *peertest.Cluster) {
	for _, n := range c.Nodes {
		containers, err := n.Engine.List(t.Context())
		testkit.Must(t, err)
		for _, container := range containers {
			if container.Health != "" {
				n.Engine.SetHealth(container.ID, runtime.Unhealthy, markCheck)
			}
		}
	}
}

// A crawler collects all that one token can get from a node.
type crawler struct {
	t         *testing.T
	server    *rest.Server
	responses map[string]string // headers and body, by request
}

func newCrawler(t *testing.T, agent *peertest.Agent, who api.Token) crawler {
	return crawler{t: t, responses: map[string]string{}, server: rest.NewServer(rest.Config{
		Service: agent.Peer, View: agent.View, SessionKey: "key", Log: testkit.Quiet(),
		Tokens: func(string) (api.Token, bool) { return who, true },
	})}
}

func (cr crawler) send(r *http.Request) *httptest.ResponseRecorder {
	ctx, cancel := context.WithTimeout(cr.t.Context(), time.Second) // ends streams
	defer cancel()
	r.Host = "localhost"
	r.Header.Set("Authorization", "Bearer "+api.TokenPrefix+"X")
	w := httptest.NewRecorder()
	cr.server.ServeHTTP(w, r.WithContext(ctx))
	cr.responses[r.Method+" "+r.URL.RequestURI()] += fmt.Sprint(w.Header(), w.Body)
	return w
}

func (cr crawler) get(target, media string) []byte {
	r := httptest.NewRequest(http.MethodGet, target, nil)
	r.Header.Set("Accept", media)
	return cr.send(r).Body.Bytes()
}

func (cr crawler) put(job api.Job, query string) *httptest.ResponseRecorder {
	body, err := json.Marshal(job)
	testkit.Must(cr.t, err)
	r := httptest.NewRequest(http.MethodPut, "/v1/jobs/"+job.Name+query, bytes.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	if job.ETag != "" {
		r.Header.Set("If-Match", `"`+job.ETag+`"`)
	}
	return cr.send(r)
}

// routes calls every route of openapi.json with each of the names. It skips writes that would succeed.
func (cr crawler) routes(names []string, mayWrite bool) {
	var doc openAPI
	testkit.Must(cr.t, json.Unmarshal(cr.get("/openapi.json", "*/*"), &doc))
	wildcard := regexp.MustCompile(`\{\w+\}`)
	for _, pattern := range slices.Sorted(maps.Keys(doc.Paths)) {
		for method := range doc.Paths[pattern] {
			for i, name := range names {
				if method != "get" && mayWrite || i > 0 && !wildcard.MatchString(pattern) {
					break
				}
				r := doc.request(pattern, method)
				r.URL.Path = wildcard.ReplaceAllString(pattern, name)
				cr.send(r)
			}
		}
	}
}

// pages follows all links of the dashboard, except those that only select a time. It asks for values even if no link offers them.
func (cr crawler) pages() {
	link := regexp.MustCompile(`href="(\?[^"#]*)`)
	timed := regexp.MustCompile(`&(at|from|until|incident|span|n)=|&values`)
	queue := []string{"", "?save"}
	for i := 0; i < len(queue); i++ {
		for _, match := range link.FindAllSubmatch(cr.get("/"+queue[i], "text/html"), -1) {
			query := html.UnescapeString(string(match[1]))
			if slices.Contains(queue, query) || timed.MatchString(query) {
				continue
			}
			queue = append(queue, query)
			if strings.HasPrefix(query, "?spec") || strings.HasPrefix(query, "?release") {
				cr.get("/"+query+"&values", "text/html")
			}
		}
	}
}

// search returns the requests whose responses have the marker, each with the text before it.
func (cr crawler) search(marker string) (found []string) {
	for _, request := range slices.Sorted(maps.Keys(cr.responses)) {
		if before, _, ok := strings.Cut(cr.responses[request], marker); ok {
			found = append(found, fmt.Sprintf("%s: %q", request, before[max(0, len(before)-100):]))
		}
	}
	return found
}

func TestEachRoleSeesOnlyItsMarkers(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker", Tunnels: true, Silent: true}, func(t *testing.T, c *peertest.Cluster) {
		jobs := deployFailures(t, c)
		agent := c.Nodes[1].Agent
		stored, err := agent.Job(t.Context(), "blog-hook")
		testkit.Must(t, err)

		names := append(peertest.Names(c.Nodes), "blog", "blog_key", "blog_mount")
		queries := []string{"/v1/events?since=1h&follow=false", "/v1/tasks?all=true", "/v1/logs?project=blog",
			"/v1/projects/blog/releases?number=1&check=true", "/v1/jobs/blog-updated?generation=3"}
		for _, job := range jobs {
			names = append(names, job, job+".0")
		}

		output := []string{markHook, markCheck, "start timeout: " + markCheck, markLog}
		own := slices.Concat(output, []string{markVariable, markOption, markLabel, markUpload, stored.ETag})
		all := slices.Concat(own, []string{stored.Template})
		for _, role := range []struct {
			who  api.Token
			sees []string
		}{
			{api.Token{Name: "admin", Role: api.AdminRole}, all},
			{api.Token{Name: "blog", Role: api.DeployRole, Projects: []string{"blog"}}, own},
			{api.Token{Name: "reader", Role: api.ReadRole}, output},
			{api.Token{Name: "shop", Role: api.DeployRole, Projects: []string{"shop"}}, nil},
		} {
			failChecks(t, c)
			cr := newCrawler(t, agent, role.who)
			cr.pages()
			cr.routes(names, role.who.Has(stored))
			for _, query := range queries {
				cr.get(query, "*/*")
				cr.get(query, "application/x-ndjson")
			}
			for _, name := range []string{"shop-web", "blog-mount"} { // errors that compare a request with what is stored
				rival := peertest.Container(name, "web", 1)
				rival.Pull = "never"
				rival.Labels[api.LabelProject] = "shop"
				rival.Volumes = []api.Volume{{Type: "volume", Source: "blog_mount", Target: "/d", Options: map[string]string{"type": "nfs"}}}
				cr.put(rival, "?dry_run")
			}

			for _, marker := range slices.Concat(all, []string{markSecret, markInError}) {
				found := cr.search(marker)
				if got, want := len(found) > 0, slices.Contains(role.sees, marker); got != want {
					t.Errorf("token %s sees %s: got %t, want %t\n%s", role.who.Name, marker, got, want, strings.Join(found, "\n"))
				}
			}
			if role.who.Has(stored) {
				cr.checkRoundTrips(jobs)
			}
		}
	})
}

// checkRoundTrips checks that nothing changes if the token writes back the jobs that it has read.
func (cr crawler) checkRoundTrips(names []string) {
	for _, name := range names {
		var job api.Job
		testkit.Must(cr.t, json.Unmarshal(cr.get("/v1/jobs/"+name, "*/*"), &job))
		if w := cr.put(job, ""); w.Header().Get("Orch-Existed") != "true" {
			cr.t.Errorf("writing back %s: got %d %s, want no change", name, w.Code, w.Body)
		}
	}
}
