package dashboard_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/dashboard"
)

// deployed is a shop whose job has had three versions, one in each release. Beside it runs blog-web, of another project.
type deployed struct {
	*shop
	api.RequestLogger
	versions []api.Job // newest first
	states   []string
	image    api.JobImage
	runs     []api.Task
}

// Values that only those who may change the job get to see.
const (
	oldPassword = "hunter1"
	newPassword = "hunter2"
	nasPassword = "hunter3"
	hookSecret  = "hunter4"
	storedHash  = "9f3ac1d2"
)

func newDeployed() *deployed {
	d := &deployed{shop: newShop(), states: []string{"current", "failed", "replaced"}}
	for i, password := range []string{newPassword, newPassword, oldPassword} {
		j := newShop().job
		j.Generation, j.ETag = uint64(3-i), fmt.Sprintf("%d-%s", 3-i, storedHash)
		j.Limits.Memory = 512 << 20
		j.Image = fmt.Sprint("db:", 3-i)
		j.Command = []string{"serve", "--motd", "two words", nasty}
		j.Env = map[string]string{"PASSWORD": password, "EMPTY": ""}
		j.Secrets = []api.SecretFile{{Secret: "shop_conf", Path: "/etc/db.conf", Mode: 0o400}}
		j.Volumes[0].Options = map[string]string{"type": "cifs", "o": "password=" + nasPassword}
		j.PreStop = []api.Hook{{Command: []string{"flush"}, Env: map[string]string{"KEY": hookSecret}}}
		j.Domains = []api.Domain{{Name: "old.example.org", Redirect: "shop.example.org"}, {Name: "shop.example.org"},
			{Name: "shop.lan", HTTP: true}}
		d.versions = append(d.versions, j)
	}
	d.job = d.versions[0]
	return d
}

func (d *deployed) Job(context.Context, string) (api.Job, error) { return d.job, nil }

func (d *deployed) Jobs(context.Context) ([]api.Job, error) {
	blog := api.NewJob()
	blog.Name, blog.Labels[api.LabelProject], blog.Domains = "blog-web", "blog", []api.Domain{{Name: "blog.lan", Path: "/a", HTTP: true}}
	return []api.Job{blog, d.job}, nil
}

func (d *deployed) Tasks(_ context.Context, f api.TaskFilter) ([]api.Task, error) {
	if f.All {
		return d.runs, nil
	}
	return []api.Task{{ID: "blog-web.0", Job: "blog-web", Node: nodeID(0)}, d.task.Task}, nil
}

func (d *deployed) History(context.Context, string) (all []api.Generation, err error) {
	for i, j := range d.versions {
		all = append(all, api.Generation{Generation: j.Generation, ETag: j.ETag, State: d.states[i], Image: j.Image,
			Time: time.UnixMilli(int64(9 - i)), Changed: j.Differs(d.versions[min(i+1, len(d.versions)-1)])})
	}
	return all, nil
}

func (d *deployed) Generation(_ context.Context, _, etag string) (api.Job, error) {
	return d.versions[slices.IndexFunc(d.versions, func(j api.Job) bool { return j.ETag == etag })], nil
}

func (d *deployed) ProjectReleases(_ context.Context, _ string, q api.ReleaseQuery) (all []api.ProjectRelease, err error) {
	for i, j := range d.versions {
		s := api.ReleasedService{Service: api.DeployedService{Name: "db", Job: j.Name, Image: j.Image}, ETag: j.ETag,
			Active: i == 0, Changed: []string{"image"}}
		if q.Number != 0 {
			s.Spec = &j
		}
		if q.Number == 0 || q.Number == 3-i {
			all = append(all, api.ProjectRelease{Number: 3 - i, State: api.ReleaseState(d.states[i]), By: nasty,
				Services: []api.ReleasedService{s}})
		}
	}
	return all, nil
}

func (d *deployed) OutdatedImages(_ context.Context, refresh bool) (api.ImageReport, error) {
	if refresh {
		panic("a view asks the registries")
	}
	return api.ImageReport{Jobs: []api.JobImage{d.image}}, nil
}

func (d *deployed) RequestLogSettings(context.Context) (api.RequestLogSettings, error) {
	return api.RequestLogSettings{Mode: api.RequestLogOff}, nil
}

func (d *deployed) Events(_ context.Context, _ api.EventFilter, each func(api.Event) error) error {
	for _, job := range []string{"shop-db", "blog-web"} {
		if err := each(api.Event{Type: api.EventJobUpdated, Time: time.Now().Add(-time.Minute), Job: job,
			Message: job + " was changed"}); err != nil {
			return err
		}
	}
	return nil
}

// lacks checks that an admin's view has none of the texts.
func lacks(t *testing.T, s api.Service, query string, texts ...string) {
	t.Helper()
	page := viewOf(t, dashboard.New(s, nil), admin, query)
	for _, text := range texts {
		if strings.Contains(page, text) {
			t.Errorf("/%s has %q:\n%s", query, text, page)
		}
	}
}

func TestSpecification(t *testing.T) {
	shows(t, newDeployed(), "?spec=shop-db", "version 3", "db:3", "serve --motd &#39;two words&#39;", "Variables",
		"<b>PASSWORD</b> (hidden)",
		"Secrets", "<b>/etc/db.conf</b> shop_conf, mode=0400", "Mounts",
		"<b>/data</b> shop_data, options o=(hidden), options type=(hidden), type=volume",
		"Limits", "<b>memory</b> 512 MiB", "Pre stop", "<b>1 command</b> flush")
	lacks(t, newDeployed(), "?spec=shop-db", "Privileged", "Stop timeout")
}

func TestDifferences(t *testing.T) {
	const removed, added = `"removed"><i>−</i> `, `"added"><i>&#43;</i> `
	wayBack := []string{removed + "db:3", added + "db:1", removed + "<b>PASSWORD</b> " + newPassword,
		added + "<b>PASSWORD</b> " + oldPassword}
	for _, query := range []string{"?spec=shop-db&version=1&values", "?release=1&project=shop&values"} {
		shows(t, newDeployed(), query, append([]string{`id="way-back"`}, wayBack...)...)
	}
	for _, query := range []string{"?spec=shop-db&version=2", "?release=2&project=shop"} {
		shows(t, newDeployed(), query, "failed", `id="changes"`, removed+"db:1", added+"db:2", added+"<b>PASSWORD</b> (hidden)")
		lacks(t, newDeployed(), query, "</i> <b>EMPTY", "</i> <b>/data")
	}
}

func TestNoRollbackToAFailedVersion(t *testing.T) {
	shows(t, newDeployed(), "?job=shop-db", "Roll back to version 1")
	lacks(t, newDeployed(), "?job=shop-db", "Roll back to version 2")
}

func TestNothingThatIsDownLooksHealthy(t *testing.T) {
	d := newDeployed()
	d.task.Task.Health = "healthy"
	shows(t, d, "", `class="seen partial"`, "healthy")
	d.task.Task.State = api.Lost
	lacks(t, d, "", "healthy")
}

func (*deployed) VolumeSizes(context.Context, api.NodeID) (map[string]api.Bytes, error) {
	return map[string]api.Bytes{"shop_data": 3 << 30}, nil
}

func TestSizesAndLabels(t *testing.T) {
	d := newDeployed()
	d.job.Labels[api.LabelBuild] = "1234"
	d.job.Labels["team"] = "sales"
	shows(t, d, "?job=shop-db", "<dt>team</dt>", "3 GiB")
	lacks(t, d, "?job=shop-db", api.LabelBuild)
}

func TestUnknownVersions(t *testing.T) {
	for query, s := range map[string]api.Service{
		"?spec=shop-db&version=9": newDeployed(), "?release=9&project=shop": newDeployed(), "?release=x": newDeployed(),
		"?project=x": newShop(),
	} {
		w := httptest.NewRecorder()
		dashboard.New(s, nil).Serve(w, httptest.NewRequest(http.MethodGet, "/"+query, nil))
		if w.Code != http.StatusNotFound {
			t.Errorf("GET /%s = %d, want 404", query, w.Code)
		}
	}
}

// A batch job that is created again numbers its versions anew.
func TestVersionsWithTheSameNumber(t *testing.T) {
	d := newDeployed()
	d.versions[2].Generation = 3
	d.states[1] = "replaced"
	shows(t, d, "?job=shop-db", `version=3"`, `data-version="2"`, `version=3.7"`, `data-version="1-`+storedHash)
	shows(t, d, "?spec=shop-db&version=3.7", `id="spec"`, "db:1")
	if page := viewOf(t, dashboard.New(d, nil), reader, "?job=shop-db"); strings.Contains(page, storedHash) {
		t.Errorf("a reader sees a stored ETag:\n%s", page)
	}
}

// All viewers ask one Page, so that none may get what was made for another.
func TestRightsOnVersions(t *testing.T) {
	trusted := api.Token{Role: api.DeployRole, Projects: []string{"shop"}, Allow: []string{api.AllowPrivileged, api.AllowNetworkVolumes}}
	const all = "logs requests rollback rollback-project shell update values"
	for _, c := range []struct {
		privileged bool
		offers     map[*api.Token]string
	}{
		{false, map[*api.Token]string{&admin: all, &owner: all, &reader: "logs requests", &stranger: ""}},
		{true, map[*api.Token]string{&admin: all, &trusted: all, &owner: "logs requests values"}},
	} {
		d := newDeployed()
		for i := range d.versions {
			d.versions[i].Privileged = c.privileged
		}
		d.job = d.versions[0]
		p := dashboard.New(d, unchanged)
		for who, want := range c.offers {
			var plain, withValues string
			for _, query := range []string{"?project=shop", "?job=shop-db", "?task=shop-db.0", "?spec=shop-db", "?spec=shop-db&version=1",
				"?release=1&project=shop", "?release=2&project=shop"} {
				plain += viewOf(t, p, *who, query)
				withValues += viewOf(t, p, *who, query+"&values")
			}
			if got := offers(plain); got != want {
				t.Errorf("%+v is offered %q, want %q", *who, got, want)
			}
			for _, value := range []string{oldPassword, newPassword, nasPassword, hookSecret} {
				got := [2]bool{strings.Contains(plain, value), strings.Contains(withValues, value)}
				if want := [2]bool{false, who.Has(d.job)}; got != want {
					t.Errorf("%+v sees %s without and with asking: %v, want %v", *who, value, got, want)
				}
			}
		}
	}
}

// offers returns which of the actions that depend on more than the project some pages have.
func offers(pages string) string {
	var found []string
	actions := regexp.MustCompile(`data-do="(rollback|rollback-project|shell|update)"( hidden)?|href="\?(logs|requests)=|id="(values)"`)
	for _, m := range actions.FindAllStringSubmatch(pages, -1) {
		if m[2] == "" {
			found = append(found, m[1]+m[3]+m[4])
		}
	}
	slices.Sort(found)
	return strings.Join(slices.Compact(found), " ")
}

func TestReleases(t *testing.T) {
	shows(t, newDeployed(), "?project=shop", "Release 3", `ok">current`, "&lt;script", "(db:3)", "Release 2", `bad">failed`, "Release 1",
		`data-release="1" data-with-data="db"`)
	lacks(t, newDeployed(), "?project=shop", `data-release="2"`, `data-release="3"`)
	shows(t, newShop(), "?project=shop", "shop-db", "The node is starting.")
}

// withImageVolume is a shop whose database has no mounts, and keeps its data in a VOLUME of its image.
type withImageVolume struct{ *deployed }

func (withImageVolume) Volumes(context.Context) ([]api.VolumeCopy, error) {
	return []api.VolumeCopy{{Name: "0a1b", Path: "/data", Jobs: []string{"shop-db"}}}, nil
}

func TestRollbackOffersTheImageOfAServiceWithAVolume(t *testing.T) {
	d := newDeployed()
	for i := range d.versions {
		d.versions[i].Volumes = nil
	}
	d.job = d.versions[0]

	shows(t, d, "?project=shop", `data-release="1" data-with-data=""`)
	shows(t, withImageVolume{d}, "?project=shop", `data-release="1" data-with-data="db"`)
}

func TestFilter(t *testing.T) {
	d := newDeployed()
	d.alerts = []api.Alert{{Job: "blog-web", Project: "blog", Message: "blog-web ends"}, {Node: "n2", Message: "n2 is away"}}
	shows(t, d, "", `value="blog">`, `value="shop">`, "blog-web ends", "task-blog-web.0", "job-blog-web")
	shows(t, d, "?project=shop", "?volumes&amp;project=shop", "?logs=project:shop", "2 alerts", `value="shop" selected`, "n2 is away",
		"task-shop-db.0", "job-shop-db")
	shows(t, d, "?volumes&project=shop", "shop_data")
	shows(t, d, "?volumes&project=blog", "No job of blog has a volume.")
	shows(t, d, "?events&project=shop", "?events&amp;project=shop&amp;span=", "shop-db was changed")
	shows(t, d, "?project=gone", "The project gone has no jobs.")
	for _, query := range []string{"?project=shop", "?volumes&project=shop", "?events&project=shop"} {
		lacks(t, d, query, "blog-web", ">other<")
	}
}

func TestSites(t *testing.T) {
	shows(t, newDeployed(), "", `href="http://blog.lan/a"`, `href="https://shop.example.org"`, `href="http://shop.lan"`, "and 1 more")
}

func TestRequests(t *testing.T) {
	p := dashboard.New(newDeployed(), unchanged)
	for who, want := range map[*api.Token]string{&admin: "", &reader: "", &owner: "name=shop-db", &stranger: "name=blog-web"} {
		page := viewOf(t, p, *who, "?requests")
		if !strings.Contains(page, `data-path="v1/request-log"`) || !strings.Contains(page, `data-of="`+want+`"`) {
			t.Errorf("%+v does not read the requests %q:\n%s", *who, want, page)
		}
		if got, want := strings.Contains(page, `value="project:shop"`), who != &stranger; got != want {
			t.Errorf("%+v is offered the requests of shop: %t, want %t", *who, got, want)
		}
	}
	shows(t, newDeployed(), "?requests=project:shop", "turned off", `data-of="project=shop"`)
}

func TestOutdatedImages(t *testing.T) {
	d := newDeployed()
	d.image = api.JobImage{Job: "shop-db", Image: "db:3", State: api.ImageOutdated, Source: "docker.io", Hint: "orch update shop-db"}
	shows(t, d, "", "job-shop-db", "image outdated")
	shows(t, d, "?job=shop-db", "The tag db:3 now points to a different image", "docker.io", "<code>orch update shop-db</code>")
	d.image = api.JobImage{Job: "shop-db", State: api.ImageUnknown, Reason: "docker.io does not answer"}
	shows(t, d, "?job=shop-db", `title="docker.io does not answer">Cannot check for a newer image.`)
	lacks(t, d, "", "outdated")
}

func TestCanaries(t *testing.T) {
	d := newDeployed()
	d.versions[0].Update.Canary, d.task.Task.Canary = 1, true
	d.job = d.versions[0]
	d.job.Status.State = api.JobUpdating
	shows(t, d, "", "1 update to promote", `data-do="promote"`, "<i>canary</i>", `busy">canary`)
	shows(t, d, "?job=shop-db", `"tag">canary`, "paused at canary")
}

func TestProgressOfABatchJob(t *testing.T) {
	d := newDeployed()
	d.job.Type = api.BatchJob
	d.job.Status = &api.Status{State: api.JobDegraded, Wanted: 100, Running: 2, Pending: 58, Complete: 40, Waiting: 58}
	shows(t, d, "", `busy">in progress</span> 40 complete, 58 waiting`)
	shows(t, d, "?job=shop-db", "<dt>Progress</dt><dd>40 complete, 58 waiting</dd>")
}

func TestRuns(t *testing.T) {
	d := newDeployed()
	d.job.Type, d.job.Schedule, d.job.TimeZone = api.BatchJob, "0 3 * * *", "Europe/Berlin"
	d.job.Status = &api.Status{State: api.JobScheduled, NextRun: new(time.Date(2030, 1, 5, 2, 0, 0, 0, time.UTC))}
	task := func(day, index int, state api.TaskState) api.Task {
		began := time.Date(2030, 1, day, 2, 0, 0, 0, time.UTC)
		return api.Task{Job: "shop-db", Life: int64(day), Epoch: 1, State: state, CreatedAt: began,
			StartedAt: &began, FinishedAt: new(began.Add(time.Duration(index+1) * time.Minute)), Reason: "it is " + string(state)}
	}
	d.runs = []api.Task{{Life: 5, State: api.Pending}, task(3, 0, api.Complete), task(4, 0, api.Running), task(3, 1, api.Failed)}
	shows(t, d, "?job=shop-db", `data-do="run">Run now`, `data-do="stop">`, "0 3 * * *", "Europe/Berlin", "Next run", "2030-01-05",
		`id="runs"`, "2030-01-04", "running</span></td><td></td>", "2030-01-03", `bad">failed`, "2m0s", "2 tasks", "it is failed",
		"?logs=shop-db&amp;since=2030-01-03T01%3A59%3A59.99Z&amp;until=2030-01-04T01%3A59%3A59.99Z")
	shows(t, d, "?logs=shop-db&since=2030-01-03T02:00:00Z", "Only the lines from",
		`data-of="name=shop-db&amp;since=2030-01-03T02%3A00%3A00Z"`)
	shows(t, d, "", "job-shop-db", "next run <time", "2030-01-05")
	lacks(t, d, "", "0/0")
	lacks(t, d, "?job=shop-db", `data-do="restart"`, "pending")

	d.states[1] = "replaced"
	d.versions[1].Image = d.versions[0].Image // a run has made version 3
	shows(t, d, "?job=shop-db", "Version 3", "variables, image", "Version 1")
	lacks(t, d, "?job=shop-db", "Version 2")
}
