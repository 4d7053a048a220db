package api_test

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestData(t *testing.T) {
	for _, tt := range []struct {
		name    string
		volumes []api.Volume
		scratch []string
		want    []string
	}{
		{"none", nil, nil, nil},
		{"a directory", []api.Volume{{Source: "/d/pg", Target: "/data"}}, nil, []string{"/d/pg"}},
		{"two, and one twice", []api.Volume{{Source: "/d/b", Target: "/b"}, {Source: "/d/a", Target: "/a"},
			{Source: "/d/a", Target: "/c"}}, nil, []string{"/d/a", "/d/b"}},
		{"read only", []api.Volume{{Source: "/d/pg", Target: "/data", ReadOnly: true}}, nil, nil},
		{"a socket", []api.Volume{{Source: "/var/run/docker.sock", Target: "/s"}}, nil, nil},
		{"what the kernel shows",
			[]api.Volume{{Source: "/dev/shm", Target: "/a"}, {Source: "/proc", Target: "/b"}, {Source: "/sys/fs", Target: "/c"}}, nil, nil},
		{"the time zone", []api.Volume{{Source: "/etc/localtime", Target: "/etc/localtime"},
			{Source: "/etc/timezone", Target: "/etc/timezone"}}, nil, nil},
		{"only named so", []api.Volume{{Source: "/devices", Target: "/a"}}, nil, []string{"/devices"}},
		{"scratch", []api.Volume{{Source: "/d/c", Target: "/cache"}}, []string{"/cache"}, nil},
		{"below scratch", []api.Volume{{Source: "/d/c", Target: "/cache/x"}, {Source: "/d/e", Target: "/caches"}}, []string{"/cache"},
			[]string{"/d/e"}},
	} {
		j := api.NewJob()
		j.Volumes, j.Scratch = tt.volumes, tt.scratch
		if got := j.Data(); !slices.Equal(got, tt.want) {
			t.Errorf("%s: its data is at %q, want %q", tt.name, got, tt.want)
		}
		if got, want := j.StopFirst(), len(tt.want) > 0; got != want {
			t.Errorf("%s: the old copy stops first: %v, want %v", tt.name, got, want)
		}
	}
}

func TestBothWrite(t *testing.T) {
	dir := func(source string) api.Volume { return api.Volume{Source: source, Target: "/d"} }
	named := func(source string) api.Volume { return api.Volume{Type: "volume", Source: source, Target: "/d"} }
	bound := api.Volume{Type: "volume", Source: "pg", Target: "/d",
		Options: map[string]string{"type": "none", "o": "bind", "device": "/srv/pg"}}
	reads := api.Volume{Type: "volume", Source: "pg", Target: "/d", ReadOnly: true}
	for _, tt := range []struct {
		name string
		a, b api.Volume
		want string
	}{
		{"the same volume", named("pg"), named("pg"), "pg"},
		{"others", named("pg"), named("pg2"), ""},
		{"one only reads", named("pg"), reads, ""},
		{"one of each task", named("pg-{{.Task.Slot}}"), named("pg-3"), "pg-{{.Task.Slot}}"},
		{"the same directory", dir("/srv/pg"), dir("/srv/pg"), "/srv/pg"},
		{"one in the other", dir("/srv/pg/16"), dir("/srv/pg"), "/srv/pg/16"},
		{"only named alike", dir("/srv/pg16"), dir("/srv/pg"), ""},
		{"all files", dir("/"), dir("/srv/pg"), ""},
		{"a socket", dir("/run/docker.sock"), dir("/run/docker.sock"), ""},
		{"a volume of a directory", dir("/srv/pg"), bound, "/srv/pg"},
		{"a volume and a directory", named("pg"), dir("/srv/pg"), ""},
	} {
		for _, pair := range [][2]api.Volume{{tt.a, tt.b}, {tt.b, tt.a}} {
			a, b := api.Job{Volumes: pair[:1]}, api.Job{Volumes: pair[1:]}
			if got := a.BothWrite(b); (got != "") != (tt.want != "") || pair[0].Source == tt.a.Source && got != tt.want {
				t.Errorf("%s: both write to %q, want %q", tt.name, got, tt.want)
			}
		}
		a := api.Job{Volumes: []api.Volume{tt.a}, Scratch: []string{"/d"}}
		if got := a.BothWrite(api.Job{Volumes: []api.Volume{tt.b}}); got != "" {
			t.Errorf("%s, which may be lost: both write to %q", tt.name, got)
		}
	}
}

func TestScratchNamesAMount(t *testing.T) {
	j := api.NewJob()
	j.Name, j.Image, j.Volumes = "web", "x", []api.Volume{{Source: "/d", Target: "/cache"}}
	for dir, want := range map[string]string{
		"/cache": "", "/other": "no volume is mounted at /other", "cache": "must be a mount path", "/": "must be a mount path",
		"/cache/": "must be an absolute path",
	} {
		j.Scratch = []string{dir}
		if err := j.Validate(); (err == nil) != (want == "") || err != nil && !faultSays(err, want) {
			t.Errorf("scratch %s: got %v, want %q", dir, err, want)
		}
	}
}
