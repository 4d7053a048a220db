package docker_test

import (
	"archive/tar"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/util/hostlimits"
)

func TestLimitsOfEngineInVM(t *testing.T) {
	host := serveUnix(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Api-Version", "1.41")
		reply(w, http.StatusOK, `{"Name":"engine.invalid","NCPU":512,"MemTotal":1073741824}`)
	})
	d := newDriver(t, docker.Config{Host: host, Cluster: "c", Node: node})
	testkit.Must(t, d.Check(t.Context()))

	if got, want := d.Limits(t.Context()), (hostlimits.Limits{MilliCPUs: 512000, Memory: 1 << 30}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// newPodman returns an engine whose image has a directory of two files. It copies some of them to a volume when its container starts.
func newPodman(t *testing.T, copies int) *fakeEngine {
	f := newFake(t)
	f.runs()
	f.handle("GET /version", http.StatusOK, `{"Components":[{"Name":"Podman Engine"}]}`)
	f.handle("GET /images/", http.StatusOK, `{"Id":"sha256:1","Config":{}}`)
	f.handle("POST /containers/volume/start", http.StatusInternalServerError, `{"message":"permission denied"}`)

	f.mux.HandleFunc("POST /containers/create", func(w http.ResponseWriter, r *http.Request) {
		var asked creation
		if err := json.NewDecoder(r.Body).Decode(&asked); err != nil {
			t.Error(err)
		}

		id := "plain"
		if len(asked.HostConfig.VolumesFrom) > 0 {
			id = fakeID
		} else if len(asked.HostConfig.Mounts) > 0 {
			id = "volume"
		}
		reply(w, http.StatusCreated, fmt.Sprintf(`{"Id":%q}`, id))
	})

	f.mux.HandleFunc("GET /containers/{id}/archive", func(w http.ResponseWriter, r *http.Request) {
		files := 0
		if r.PathValue("id") == "plain" {
			files = 2
		} else if f.saw("1.41 POST /containers/volume/start") {
			files = copies
		}

		stat := fmt.Appendf(nil, `{"mode":%d}`, fs.ModeDir)
		w.Header().Set("X-Docker-Container-Path-Stat", base64.StdEncoding.EncodeToString(stat))
		archive := tar.NewWriter(w)
		for i := range files {
			if err := archive.WriteHeader(&tar.Header{Name: fmt.Sprint("conf/", i)}); err != nil {
				t.Error(err)
			}
		}
	})
	return f
}

func TestPodmanStartsOnlyWithAllFiles(t *testing.T) {
	for copies, want := range []bool{false, false, true} {
		f := newPodman(t, copies)
		spec := f.spec()
		spec.Access.Volumes = []api.Volume{{Type: "image", Source: "files:1", Target: "/conf", ReadOnly: true}}

		_, err := f.driver(t).Start(t.Context(), spec, nil)
		if got := f.saw("1.41 POST /containers/" + fakeID + "/start"); got != want || (err == nil) != want {
			t.Errorf("with %d files copied: started %v with error %v, want %v", copies, got, err, want)
		}
		if err != nil && !strings.Contains(err.Error(), "Podman") {
			t.Errorf("with %d files copied: got %v, want Podman as the cause", copies, err)
		}
	}
}
