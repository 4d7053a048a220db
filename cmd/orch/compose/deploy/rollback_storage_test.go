package deploy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// jobWith returns a job with the settings of a line: mounts as for -v, scratch=PATH, tmpfs=PATH, on=CONSTRAINT and copies.
func jobWith(line string) api.Job {
	job := api.NewJob()
	job.Name, job.Image = "shop-db", "db:1"
	for word := range strings.FieldsSeq(line) {
		switch key, value, _ := strings.Cut(word, "="); key {
		case "scratch":
			job.Scratch = append(job.Scratch, value)
		case "tmpfs":
			job.Tmpfs = append(job.Tmpfs, value)
		case "on":
			job.Constraints = append(job.Constraints, value)
		case "copies":
			job.Copies = 1
		default:
			parts := strings.Split(word, ":")
			v := api.Volume{Type: "volume", Source: parts[0], Target: parts[1], ReadOnly: len(parts) > 2}
			if strings.HasPrefix(word, "/") {
				v.Type = "bind"
			}
			job.Volumes = append(job.Volumes, v)
		}
	}
	return job.Spec()
}

func TestStorageAfterARollback(t *testing.T) {
	writers := []api.Job{jobWith("live:/d")}
	for name, c := range map[string]struct{ old, current, want string }{
		"a volume at the path of a VOLUME":   {"", "new:/pg", "new:/pg"},
		"a removed mount":                    {"old:/d", "", "old:/d"},
		"a removed mount over a VOLUME":      {"old:/pg", "", ""},
		"a removed mount inside a kept one":  {"old:/d/sub", "new:/d", "new:/d"},
		"a removed directory, with copies":   {"/srv/logs:/logs old:/d", "old:/d copies", "old:/d copies"},
		"a removed directory, with its node": {"/srv/a:/a old:/d on=node.id==a", "old:/d", "/srv/a:/a old:/d on=node.id==a"},
		"a volume at another path":           {"old:/a", "old:/b", "old:/a old:/b"},
		"made read-only":                     {"old:/d", "old:/d:ro", "old:/d"},
		"made writable":                      {"old:/d:ro", "old:/d", "old:/d"},
		"replaced by a read-only one":        {"old:/d", "new:/d:ro", "new:/d:ro"},
		"a reader of the project's data":     {"old:/d:ro", "live:/d:ro", "live:/d:ro"},
		"a reader of something else":         {"assets1:/d:ro", "assets2:/d:ro", "assets1:/d:ro"},
		"a socket":                           {"", "/run/docker.sock:/run/docker.sock", ""},
		"scratch that became data":           {"anon:/d scratch=/d", "new:/d", "new:/d"},
		"data that became scratch":           {"old:/d", "anon:/d scratch=/d", "anon:/d scratch=/d"},
		"data inside old scratch":            {"anon:/d scratch=/d", "new:/d/sub", "anon:/d new:/d/sub"},
		"a tmpfs that became a volume":       {"tmpfs=/d", "new:/d", "new:/d"},
		"another order":                      {"aa:/a bb:/b", "bb:/b aa:/a", "bb:/b aa:/a"},
		"a directory on another node":        {"/a:/d on=node.id==a", "/b:/d on=node.id==b", "/b:/d on=node.id==b"},
		"a directory that became a volume":   {"/a:/d on=node.id==a", "new:/d copies", "new:/d copies"},
		"a volume that became a directory":   {"old:/d copies", "/a:/d on=node.id==a", "/a:/d on=node.id==a"},
		"constraints without data":           {"on=node.id==a", "anon:/d scratch=/d on=node.id==b", "anon:/d scratch=/d on=node.id==a"},
	} {
		got, want := withStorageOf(jobWith(c.current), jobWith(c.old), []string{"/pg"}, writers).Spec(), jobWith(c.want)
		testkit.Must(t, got.Validate())
		if fields := got.Differs(want); len(fields) > 0 {
			t.Errorf("%s: %q differ: got %v with the scratch %q, want %s", name, fields, got.Volumes, got.Scratch, c.want)
		}
	}
}

func TestChangesByHandOutlastAFailedRelease(t *testing.T) {
	good, bad := jobWith("old:/d logs:/l on=node.id==a"), jobWith("new:/d logs:/l cache:/c scratch=/c on=node.id==b")
	failed := api.ReleasedService{Spec: &bad, Changed: []string{"constraints", "scratch", "volumes"}}
	now := jobWith("new:/d restored:/l cache:/c scratch=/c on=node.id==b")

	got, want := revertFailedStorage(failed, now, good), jobWith("old:/d restored:/l on=node.id==a")
	if fields := got.Differs(want); len(fields) > 0 {
		t.Errorf("%q differ: got %v, want %v", fields, got.Volumes, want.Volumes)
	}
}

// The job is gone, and the cluster has forgotten its tasks.
func TestKindOfARemovedService(t *testing.T) {
	for _, c := range []struct {
		restart     string
		end, latest api.ServiceEnd // in the target release, and in the one after it
		want        serviceKind
	}{
		{"on-failure", api.ServiceCompleted, api.ServiceStopped, oneTime},
		{"on-failure", "", api.ServiceCompleted, oneTime},
		{"on-failure", api.ServiceStopped, "", longRunning},
		{"on-failure", "", api.ServiceStopped, longRunning},
		{"on-failure", "", "", maybeOneTime},
		{"no", "", "", maybeOneTime},
		{"always", "", "", longRunning},
	} {
		job := jobWith("")
		job.Restart.Policy = c.restart
		release := func(end api.ServiceEnd) api.ProjectRelease {
			return api.ProjectRelease{Services: []api.ReleasedService{{Service: api.DeployedService{Job: job.Name}, Spec: &job, End: end}}}
		}

		facts := rollbackFacts{history: releaseHistory{release(c.latest), release(c.end)}}
		if got := facts.kindOf(facts.history.target().Services[0]); got != c.want {
			t.Errorf("%+v: got the kind %d", c, got)
		}
	}
}

func TestVolumeOfABuiltImageIsNoData(t *testing.T) {
	volumes := []api.VolumeCopy{{Path: "/d", Jobs: []string{"shop-db"}}, {Path: "/other", Jobs: []string{"shop-web"}}}
	tasks := []api.Task{{Job: "shop-db", Storage: []api.Storage{{Path: "/cache"}, {Path: "/e", Declared: true}}}}
	for image, want := range map[string]string{"db:17": "[/d /e]", "shop-db:0123456789ab": "[]"} {
		job := api.Job{Name: "shop-db", Image: image, Pull: "never"}
		if got := fmt.Sprint(job.ImageData(tasks, volumes)); got != want {
			t.Errorf("%s: got %s, want %s", image, got, want)
		}
	}
}

func TestWhichServicesARollbackWouldSplit(t *testing.T) {
	for _, c := range []struct {
		web, worker [2]string // the image in the target release, and now; web stays
		want        bool
	}{
		{[2]string{"app:1", "app:2"}, [2]string{"app:1", "app:2"}, true},
		{[2]string{"app:1", "app:2"}, [2]string{"other:1", "app:2"}, true},
		{[2]string{"app:1", "app:3"}, [2]string{"app:1", "app:2"}, true},
		{[2]string{"app:1", "app:2"}, [2]string{"app:1", "app:1"}, false},
		{[2]string{"app:1", "app:2"}, [2]string{"other:1", "other:2"}, false},
		{[2]string{"web:1", "web:0123456789ab"}, [2]string{"worker:1", "worker:0123456789ab"}, true},
	} {
		service := func(images [2]string) *rollbackService {
			return &rollbackService{exists: true, target: api.Job{Image: images[0]}, current: api.Job{Image: images[1], Pull: "never"}}
		}
		web := service(c.web)
		web.keepsImage = true

		got := false
		for range mismatchedPairs([]*rollbackService{web, service(c.worker)}, releaseHistory{{State: api.ReleaseCurrent}}) {
			got = true
		}
		if got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
