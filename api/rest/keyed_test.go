package rest_test

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
)

// The hashes that a hashed service has stored.
const (
	storedHash = "63fa53092e2f"
	storedSum  = "9c0ffee1"
	storedETag = "1-" + storedSum
)

// hashed is a service in which all that can have a hash of the job shop-web has it.
type hashed struct{ *fake }

func newHashed() hashed {
	f := projects()
	for name, job := range f.stored {
		job.Template, job.ETag = storedHash, storedETag
		f.stored[name] = job
	}
	return hashed{f}
}

func (hashed) Task(context.Context, string) (api.Task, error) {
	t := oneTask()
	err := json.Unmarshal([]byte(`{"job":"shop-web","template_hash":"`+storedHash+`","serving":{"template_hash":"`+storedHash+`"}}`), &t)
	return t, err
}

func (h hashed) Tasks(ctx context.Context, _ api.TaskFilter) ([]api.Task, error) {
	t, err := h.Task(ctx, "")
	return []api.Task{t}, err
}

func (h hashed) Explain(ctx context.Context, _ string) (api.Explanation, error) {
	t, err := h.Task(ctx, "")
	e := oneExplanation()
	e.Job, e.Tasks[0].Task = h.stored["shop-web"], t
	return e, err
}

func (hashed) NodeContainers(context.Context, string) ([]api.Container, error) {
	return []api.Container{{Job: "shop-web", Hash: storedHash, Ports: []api.Port{}}}, nil
}

func (hashed) History(context.Context, string) ([]api.Generation, error) {
	g := generations()[0]
	g.ETag = storedETag
	return []api.Generation{g}, nil
}

func (h hashed) Generation(_ context.Context, name, which string) (api.Job, error) {
	if which != "1" && which != storedETag {
		return api.Job{}, api.Errorf(api.JobNotFound, "no such version")
	}
	return h.stored[name], nil
}

func serveHashed(t *testing.T, key string) string {
	t.Helper()
	h := newHashed()
	return serve(t, h.fake, func(cfg *rest.Config) {
		withTokens(cfg)
		cfg.Service, cfg.SessionKey = h, key
	}).URL
}

// Nothing that the role read can ask for has a stored hash, in its body or its headers.
func TestStoredHashesAreHidden(t *testing.T) {
	url := serveHashed(t, "key")
	paths := []string{"/v1/jobs/shop-web?generation=1", "/v1/jobs/shop-web/wait?timeout=1s"}
	for _, rt := range rest.Routes() {
		if rt.Method == http.MethodGet && !strings.Contains(strings.Join(rt.Query, " "), "follow") && rt.ID != "getOpenAPI" {
			paths = append(paths, strings.NewReplacer("{name}", "shop-web", "{id}", "shop-web.0", "{$}", "").Replace(rt.Path))
		}
	}
	shows := func(path, role string) bool {
		res, body := ask(t, request(t, "GET", url+path, "", "Authorization", "Bearer "+api.TokenPrefix+role))
		all := body + text(res.Header)
		return strings.Contains(all, storedHash[:6]) || strings.Contains(all, storedSum[:6])
	}
	shown := 0
	for _, path := range paths {
		if shows(path, "ADMIN") {
			shown++
		}
		if shows(path, "READ") {
			t.Errorf("GET %s shows a stored hash to the role read", path)
		}
	}
	if shown < 10 {
		t.Errorf("only %d of the paths show a hash to an admin, so this test proves little", shown)
	}
}

// Keyed hashes serve for all that the stored ones do.
func TestKeyedHashesCanBeCompared(t *testing.T) {
	ctx, url := t.Context(), serveHashed(t, "key")
	jobAt := func(url, role, name string) api.Job {
		j, err := dial(t, api.TokenPrefix+role, url).Job(ctx, name)
		testkit.Must(t, err)
		return j
	}
	reader, job := dial(t, api.TokenPrefix+"READ", url), jobAt(url, "READ", "shop-web")
	task, err := reader.Task(ctx, "shop-web.0")
	testkit.Must(t, err)
	equal(t, "the hashes of a task", []string{task.TemplateHash, task.Serving.TemplateHash}, []string{job.Template, job.Template})
	equal(t, "the hash on another node", jobAt(serveHashed(t, "key"), "READ", "shop-web").Template, job.Template)
	for what, other := range map[string]api.Job{
		"in another cluster": jobAt(serveHashed(t, "other"), "READ", "shop-web"), "of another job": jobAt(url, "READ", "blog-web"),
	} {
		if other.Template == job.Template || other.ETag == job.ETag {
			t.Errorf("%s: got %s and %s, want others than those of shop-web", what, other.Template, other.ETag)
		}
	}

	history, err := reader.History(ctx, "shop-web")
	testkit.Must(t, err)
	equal(t, "the ETag in the history", history[0].ETag, job.ETag)
	if _, err := reader.Generation(ctx, "shop-web", job.ETag); err != nil {
		t.Errorf("the version with the keyed ETag: %v", err)
	}
	if _, err := reader.Generation(ctx, "shop-web", storedETag); api.CodeOf(err) != api.JobNotFound {
		t.Errorf("the version with the stored ETag: got %v, want %s", err, api.JobNotFound)
	}
	equal(t, "the ETag for a token that may change the job", jobAt(url, "SHOP", "shop-web").ETag, storedETag)
	if other := jobAt(url, "SHOP", "blog-web"); other.ETag == storedETag || other.Template == storedHash {
		t.Errorf("a token of another project gets %s and %s, want keyed ones", other.ETag, other.Template)
	}
}
