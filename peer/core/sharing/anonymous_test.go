package sharing_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/sharing"
	"github.com/exitae337/orchestergo/runtime"
)

func TestAwaitedPaths(t *testing.T) {
	shell := func(line string) func(*api.Job) {
		return func(j *api.Job) { j.Command = []string{"sh", "-c", line} }
	}
	command := func(words ...string) func(*api.Job) { return func(j *api.Job) { j.Command = words } }

	for name, tt := range map[string]struct {
		image, anonymous string
		change           func(*api.Job)
		want             string
	}{
		"one replica":       {"rabbitmq", "/d /tmp", nil, "/d"},
		"temporary files":   {"app", "/tmp /var/tmp/a /run /var/run/b /var/cache/nginx /var/log", nil, ""},
		"similar paths":     {"app", "/tmpfiles /var /app/tmp", nil, "/tmpfiles /var /app/tmp"},
		"two replicas":      {"app", "/d", func(j *api.Job) { j.Replicas = 2 }, ""},
		"autoscaled":        {"app", "/d", func(j *api.Job) { j.Autoscale.Max = 3 }, ""},
		"global":            {"app", "/d", func(j *api.Job) { j.Type = api.GlobalJob }, ""},
		"batch":             {"app", "/d", func(j *api.Job) { j.Type = api.BatchJob }, ""},
		"one-time":          {"app", "/d", nil, ""},
		"no restarts":       {"app", "/d", func(j *api.Job) { j.Restart.Policy = "no" }, "/d"},
		"other data":        {"app", "/d", func(j *api.Job) { j.Volumes = []api.Volume{api.NamedVolume("v", "")} }, ""},
		"several databases": {"mysql", "/var/lib/mysql /d", func(j *api.Job) { j.Replicas = 2 }, "/var/lib/mysql"},

		"plain redis":            {"redis:7", "/data", nil, ""},
		"plain valkey":           {"valkey/valkey:8", "/data", command("valkey-server", "--maxmemory", "1gb"), ""},
		"redis in another image": {"cache", "/data", command("redis-server", "--requirepass", "x"), ""},
		"another volume":         {"redis", "/data /d", nil, "/d"},
		"persistence is off":     {"redis", "/data", command("redis-server", "--save", "", "--appendonly", "no"), ""},
		"off in a shell":         {"redis", "/data", shell(`redis-server --save "" --appendonly 'no'`), ""},
		"off in a variable":      {"redis", "/data", func(j *api.Job) { j.Env = map[string]string{"REDIS_ARGS": `--save ""`} }, ""},
		"appendonly":             {"redis", "/data", command("redis-server", "--appendonly", "yes"), "/data"},
		"only options":           {"redis", "/data", command("--appendonly yes"), "/data"},
		"save":                   {"redis", "/data", shell("exec redis-server --save 60 1"), "/data"},
		"a configuration file":   {"redis", "/data", command("redis-server", "/etc/redis/settings"), "/data"},
		"only that file":         {"redis", "/data", command("/etc/redis.conf"), "/data"},
		"on in a variable":       {"redis", "/data", func(j *api.Job) { j.Env = map[string]string{"REDIS_ARGS": "--save 60 1"} }, "/data"},
	} {
		job := api.NewJob()
		job.Image = tt.image
		if tt.change != nil {
			tt.change(&job)
		}
		paths := sharing.AwaitedPaths(job, strings.Fields(tt.anonymous), name == "one-time")
		if got := strings.Join(paths, " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestConvertiblePaths(t *testing.T) {
	named := func(source, target string) api.Volume {
		return api.Volume{Type: "volume", Source: source, Target: target}
	}
	readOnly := api.Volume{Type: "volume", Source: "v", Target: "/d", ReadOnly: true}
	dir := func(source string) api.Volume { return api.Volume{Type: "bind", Source: source, Target: "/d"} }

	for name, tt := range map[string]struct {
		before, after api.Volume
		anonymous     runtime.AnonymousMount
		want          string
	}{
		"one volume":              {before: named("v", "/d"), after: named("v", "/d"), want: "/d"},
		"at another path":         {before: named("v", "/old"), after: named("v", "/d"), want: "/d"},
		"a new volume":            {before: named("v", "/d"), after: named("new", "/d")},
		"it was only read":        {before: readOnly, after: named("v", "/d"), want: "/d"},
		"it is only read":         {before: named("v", "/d"), after: readOnly},
		"logs":                    {before: named("v", "/var/log/app"), after: named("v", "/var/log/app")},
		"a part of a directory":   {before: dir("/srv"), after: dir("/srv/app"), want: "/d"},
		"a socket":                {before: dir("/run/docker.sock"), after: dir("/run/docker.sock")},
		"an inherited VOLUME":     {anonymous: runtime.AnonymousMount{Path: "/d", Volume: "inherited"}, want: "/d"},
		"a new VOLUME":            {anonymous: runtime.AnonymousMount{Path: "/d", Volume: "new"}},
		"a temporary VOLUME":      {anonymous: runtime.AnonymousMount{Path: "/tmp", Volume: "inherited"}},
		"a VOLUME that is named":  {after: named("inherited", "/d"), want: "/d"},
		"a named volume for /tmp": {before: named("v", "/tmp"), after: named("v", "/tmp"), want: "/tmp"},
	} {
		var previous, job api.Job
		if tt.before.Target != "" {
			previous.Volumes = []api.Volume{tt.before}
		}
		if tt.after.Target != "" {
			job.Volumes = []api.Volume{tt.after}
		}
		var anonymous []runtime.AnonymousMount
		if tt.anonymous.Path != "" {
			anonymous = append(anonymous, tt.anonymous)
		}

		paths := sharing.ConvertiblePaths(sharing.DataMounts(&job, 0, anonymous), previous, []string{"inherited"})
		if got := strings.Join(paths, " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
