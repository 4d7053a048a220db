package catalog_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	cerrdefs "github.com/containerd/errdefs"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/images/catalog"
	"github.com/exitae337/orchestergo/runtime"
)

func hash(letter string) string { return "sha256:" + strings.Repeat(letter, 64) }

// held returns an image on a node, built in that second. Each of words is a tag, "@" and a digest of app, or a job that runs it.
func held(node, id string, built int64, words string) catalog.Held {
	h := catalog.Held{Node: node, ID: hash(id), Created: time.Unix(built, 0)}
	for word := range strings.FieldsSeq(words) {
		switch {
		case word[0] == '@':
			h.Digests = append(h.Digests, "app@"+hash(word[1:]))
		case strings.Contains(word, ":"):
			h.Tags = append(h.Tags, word)
		default:
			h.Jobs = append(h.Jobs, word)
		}
	}
	return h
}

// incomplete is like held, for an image of which Docker reports neither content nor time.
func incomplete(node, id, words string) catalog.Held {
	h := held(node, id, 0, words)
	h.Created = time.Time{}
	return h
}

// web returns a job on n1 and n2 with the image app, and the digest of that letter unless it is "".
func web(digest string) catalog.Job {
	j := catalog.Job{Name: "web", Image: "docker.io/library/app", Owners: []api.NodeID{"n1", "n2"}}
	if digest != "" {
		j.Digest = hash(digest)
	}
	return j
}

func TestVerdicts(t *testing.T) {
	const (
		tag     = "app:latest"
		update  = "orch update web --image docker.io/library/app"
		push    = "outdated orch image push docker.io/library/app on node "
		notHere = "unknown image not found on any reachable node"
		unsure  = "unknown cannot compare the images on n1 and n2: the content of one is unknown"
	)
	type images = []catalog.Held
	never, inProject := web(""), web("a")
	never.Pull, inProject.Labels = "never", map[string]string{api.LabelProject: "shop"}
	updating := never
	updating.Updating = true
	for name, c := range map[string]struct {
		job      catalog.Job
		images   images
		isAway   bool   // n2 does not answer
		registry string // its digest; "" if it is down
		want     string
	}{
		"the same digest":          {web("a"), images{held("n1", "1", 1, "@a")}, false, "a", "current"},
		"another digest":           {web("a"), images{held("n1", "1", 1, "@a")}, false, "b", "outdated " + update},
		"no node says what it has": {web("a"), nil, true, "b", "outdated " + update},
		"a project":                {inProject, nil, false, "b", "outdated orch deploy --pull, in the directory of project shop"},
		"the registry is down":     {web("a"), images{held("n1", "1", 1, "@a")}, false, "", "unknown cannot query registry docker.io: down"},
		"built, and then uploaded": {web("1"), images{held("n1", "1", 1, "app:latest @a")}, false, "a", "current"},
		"no digest, pulled":        {web(""), images{held("n1", "1", 1, "app:latest @a web")}, false, "a", "current"},
		"no digest, one task old": {web(""), images{held("n1", "1", 2, "@b web"), held("n2", "2", 1, "@a web")}, false, "b",
			"outdated " + update},
		"no digest, between runs":     {web(""), images{held("n1", "1", 1, "app:latest @a")}, false, "b", "outdated " + update},
		"no digest, a node is away":   {web(""), images{held("n1", "1", 1, "app:latest @a web")}, true, "a", "unknown n2 is away"},
		"no digest and no image":      {web(""), nil, false, "a", notHere},
		"an old task beside a canary": {updating, images{held("n1", "1", 1, "app:old web"), held("n1", "2", 2, tag+" web")}, false, "", "current"},
		"never pulled":                {never, images{held("n1", "1", 1, "app:latest @a web")}, false, "b", "current"},
		"a stranger has the name":     {web("1"), images{held("n1", "1", 1, tag)}, false, "b", "current"},
		"built again elsewhere": {web("1"), images{held("n1", "1", 1, tag), held("n2", "2", 2, tag)}, false, "",
			push + "n2, then " + update},
		"a node missed the push":  {web("2"), images{held("n1", "1", 1, tag), held("n2", "2", 2, tag)}, false, "", "current"},
		"another ID for the same": {web("1"), images{held("n1", "1", 1, tag), held("n2", "2", 1, tag)}, false, "", "current"},
		"builds without a time": {web("1"), images{held("n1", "1", 0, ""), held("n1", "2", 0, tag), held("n2", "1", 0, tag)}, false, "",
			push + "n1, then " + update},
		"an older one got the tag": {web(""), images{held("n1", "2", 2, "web"), held("n1", "1", 1, tag)}, false, "",
			push + "n1, then orch restart web"},
		"the job's image is gone": {web("1"), images{held("n1", "2", 2, tag)}, false, "", push + "n1, then " + update},
		"the tag is gone":         {web("1"), images{held("n1", "1", 1, "web")}, false, "", notHere},

		"two incomplete images":   {web("1"), images{incomplete("n1", "1", tag), incomplete("n2", "2", tag)}, false, "", unsure},
		"one incomplete image":    {web("1"), images{held("n1", "1", 1, tag), incomplete("n2", "2", tag)}, false, "", unsure},
		"incomplete, with one ID": {web("1"), images{incomplete("n1", "1", tag), incomplete("n2", "1", tag)}, false, "", "current"},
		"incomplete, on one node": {web("1"), images{incomplete("n1", "1", ""), incomplete("n1", "2", tag)}, false, "",
			push + "n1, then " + update},
	} {
		stock := catalog.Stock{Images: c.images}
		if c.isAway {
			stock.Missing = []api.SilentNode{{Node: "n2", Reason: "n2 is away"}}
		}
		checker := catalog.NewChecker(t.Context(), catalog.Sources{
			Nodes: func(context.Context) catalog.Stock { return stock },
			Registry: func(context.Context, string) (string, error) {
				if c.registry == "" {
					return "", errors.New("down")
				}
				return hash(c.registry), nil
			},
		})
		report, err := checker.Refresh(t.Context(), []catalog.Job{c.job})
		if err != nil {
			t.Fatal(err)
		}
		j := report.Jobs[0]
		if got := strings.TrimSpace(fmt.Sprint(j.State, " ", j.Hint, j.Reason)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestPollingSparesNodesAndRegistries(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		latest, nodeCalls, registryCalls := "a", 0, 0
		checker := catalog.NewChecker(t.Context(), catalog.Sources{
			Nodes:    func(context.Context) catalog.Stock { nodeCalls++; return catalog.Stock{} },
			Registry: func(context.Context, string) (string, error) { registryCalls++; return hash(latest), nil },
		})
		jobs := []catalog.Job{web("a"), web("a")}
		jobs[1].Name = "worker"
		poll := func(d time.Duration) (state api.ImageState) {
			for range d / time.Second {
				state = checker.Remembered(jobs).Jobs[0].State
				time.Sleep(time.Second)
			}
			synctest.Wait()
			return state
		}
		want := func(what string, got, want api.ImageState, calls int) {
			t.Helper()
			if got != want || registryCalls != calls {
				t.Errorf("%s: got %s after %d requests, want %s after %d", what, got, registryCalls, want, calls)
			}
		}
		want("at first", poll(time.Second), api.ImagePending, 1)
		latest = "b"
		want("within the hour", poll(59*time.Minute), api.ImageCurrent, 1)
		if nodeCalls > 60 {
			t.Errorf("the nodes were asked %d times in an hour, want once a minute", nodeCalls)
		}
		want("after the hour", poll(2*time.Minute), api.ImageOutdated, 2)
		latest, jobs[0].Digest = "c", hash("c")
		want("updated to what is newer than the answer", poll(2*time.Second), api.ImageCurrent, 3)
		latest = "d"
		for range 3 {
			report, _ := checker.Refresh(t.Context(), jobs)
			want("a refresh", report.Jobs[0].State, api.ImageOutdated, 4)
		}
	})
}

func TestRegistriesThatHang(t *testing.T) {
	testkit.InVirtualTime(t, func(t *testing.T) {
		checker := catalog.NewChecker(t.Context(), catalog.Sources{
			Nodes:    func(context.Context) catalog.Stock { return catalog.Stock{} },
			Registry: func(ctx context.Context, _ string) (string, error) { <-ctx.Done(); return "", ctx.Err() },
		})
		var jobs []catalog.Job
		for i := range 20 {
			jobs = append(jobs, catalog.Job{Name: fmt.Sprint("j", i), Image: fmt.Sprint("app:", i), Digest: hash("a")})
		}
		began := time.Now()
		report, err := checker.Refresh(t.Context(), jobs)
		if took := time.Since(began); err != nil || took > 20*time.Second {
			t.Errorf("got %v after %s, want an answer before a command gives up", err, took)
		}
		for _, j := range report.Jobs {
			if j.State != api.ImageUnknown {
				t.Errorf("%s: got %s, want unknown", j.Job, j.State)
			}
		}
	})
}

func TestList(t *testing.T) {
	stock := catalog.Stock{Images: []catalog.Held{
		held("n1", "1", 4, "app:1 app:latest @a"), held("n2", "1", 4, "app:1 @a"), held("n1", "2", 3, "@b"),
		held("n2", "3", 2, "old"), held("n2", "4", 1, "site:1"),
	}}
	jobs := []api.Job{
		{Name: "pinned", Image: "app:1", Digest: hash("b")}, {Name: "tagged", Image: "app"}, {Name: "process"},
		{Name: "mounts", Image: "other", Volumes: []api.Volume{{Type: "image", Source: "site:1"}}},
	}
	var got string
	for _, i := range stock.List(jobs).Images {
		got += fmt.Sprintf("%s:%s %.8s %.8s %s %s\n", i.Repository, i.Tag, i.ID, i.Digest, i.Nodes, i.Jobs)
	}
	const want = `app:1 sha256:1 sha256:a [n1 n2] [tagged]
app:latest sha256:1 sha256:a [n1] [tagged]
app: sha256:2 sha256:b [n1] [pinned]
: sha256:3  [n2] [old]
site:1 sha256:4  [n2] [mounts]
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// The job has no digest, the engine does not know where its image came from, and the registry has another image under the tag.
func TestImageOfUnknownOrigin(t *testing.T) {
	image := held("n1", "a", 1, "app:latest @a web")
	image.Unverified = true
	for name, tt := range map[string]struct {
		err  error // the registry's response to the image's digest
		want api.ImageState
	}{
		"pulled":                  {nil, api.ImageOutdated},
		"a stranger has the name": {cerrdefs.ErrNotFound, api.ImageCurrent},
		"no such repository":      {runtime.ErrRefused, api.ImageCurrent},
		"the registry is down":    {errors.New("down"), api.ImageUnknown},
	} {
		checker := catalog.NewChecker(t.Context(), catalog.Sources{
			Nodes: func(context.Context) catalog.Stock { return catalog.Stock{Images: []catalog.Held{image}} },
			Registry: func(_ context.Context, asked string) (string, error) {
				if asked == "app@"+hash("a") {
					return hash("a"), tt.err
				}
				return hash("b"), nil
			},
		})
		report, err := checker.Refresh(t.Context(), []catalog.Job{web("")})
		if err != nil || report.Jobs[0].State != tt.want {
			t.Errorf("%s: got %+v (%v), want %s", name, report.Jobs, err, tt.want)
		}
	}
}

func TestRefusedLoginLeavesOriginUnknown(t *testing.T) {
	const name = "registry.example.org/app"
	image := held("n1", "a", 1, name+":latest web")
	image.Digests = []string{name + "@" + hash("a")}
	image.Unverified = true
	job := web("")
	job.Image = name

	checker := catalog.NewChecker(t.Context(), catalog.Sources{
		Nodes:    func(context.Context) catalog.Stock { return catalog.Stock{Images: []catalog.Held{image}} },
		Registry: func(context.Context, string) (string, error) { return "", runtime.ErrRefused },
	})
	report, err := checker.Refresh(t.Context(), []catalog.Job{job})
	if err != nil || report.Jobs[0].State != api.ImageUnknown {
		t.Errorf("got %+v (%v), want %s", report.Jobs, err, api.ImageUnknown)
	}
}
