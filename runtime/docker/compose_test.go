package docker_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker"
)

// A container of docker compose counts if it runs, or if the engine starts it again.
func TestComposeContainers(t *testing.T) {
	f := newFake(t)
	const labels = `"com.docker.compose.project":"shop","com.docker.compose.service":"db","com.docker.compose.project.working_dir":"/srv/shop"`
	var list []string
	add := func(name, state, policy string, code int) {
		id := strings.Repeat(fmt.Sprintf("%02x", len(list)), 32)
		list = append(list, fmt.Sprintf(`{"Id":%q,"Names":["/x/alias","/%s"],"Image":"postgres:16","State":%q,"Labels":{%s},"Mounts":[
			{"Type":"volume","Name":"shop_pg","Source":"/var/lib/docker/volumes/shop_pg/_data","Destination":"/data","RW":true},
			{"Type":"bind","Source":"/srv/shop/conf/","Destination":"/conf","RW":false},{"Type":"tmpfs","Destination":"/tmp","RW":true}]}`,
			id, name, state, labels))
		if policy != "" {
			f.handle("GET /containers/"+id+
				"/json", http.StatusOK,
				fmt.Sprintf(`{"Id":%q,"State":{"Status":%q,"ExitCode":%d},"HostConfig":{"RestartPolicy":{"Name":%q}},"Config":{}}`,
					id, state, code, policy))
		}
	}
	add("runs", "running", "", 0)
	add("paused", "paused", "", 0)
	add("stopped", "exited", "always", 0)
	add("failed", "exited", "on-failure", 137)
	add("done", "exited", "on-failure", 0)
	add("stopped-for-good", "exited", "unless-stopped", 0)
	add("once", "exited", "no", 1)
	add("gone-meanwhile", "exited", "", 0)
	add("never-started", "created", "always", 0)
	f.mux.HandleFunc("GET /containers/json", func(w http.ResponseWriter, r *http.Request) {
		if filter := r.URL.Query().Get("filters"); r.URL.Query().Get("all") != "1" ||
			!strings.Contains(filter, "com.docker.compose.project") {
			t.Errorf("the engine was asked for all=%s and %s", r.URL.Query().Get("all"), filter)
		}
		fmt.Fprintf(w, "[%s]", strings.Join(list, ","))
	})
	f.handle("/", http.StatusNotFound, `{"message":"No such container"}`)
	got, err := f.driver(t).ComposeContainers(t.Context())
	testkit.Must(t, err)
	names := ""
	for _, c := range got {
		names += fmt.Sprintf("%s %v, ", c.Name, c.Running)
	}
	if want := "failed false, paused true, runs true, stopped false, "; names != want {
		t.Fatalf("got %s, want %s", names, want)
	}
	want := api.ComposeContainer{Name: "runs", Project: "shop", Service: "db", Dir: "/srv/shop", Image: "postgres:16", Running: true,
		Volumes: []api.Volume{
			{Type: "volume", Source: "shop_pg", Target: "/data"}, {Type: "bind", Source: "/srv/shop/conf", Target: "/conf", ReadOnly: true},
		}}
	if got, want := fmt.Sprintf("%+v", got[2]), fmt.Sprintf("%+v", want); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestComposeLabels wants other programs to show the tasks of a project together, but not as containers that docker compose
// would remove.
func TestComposeLabels(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	spec := r.spec("shop-web", "exit", "0")
	spec.Project = "shop"
	in := r.inspect(t, r.start(t, spec).ID)
	for key, want := range map[string]string{"project": "shop-orch", "service": "web", "container-number": "1"} {
		if got := in.Config.Labels["com.docker.compose."+key]; got != want {
			t.Errorf("the label for its %s is %q, want %q", key, got, want)
		}
	}
}

// A user waits for the answer, so an engine that hangs must not hold it up.
func TestComposeContainersOfASlowEngine(t *testing.T) {
	slow := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.41")
		if strings.HasSuffix(r.URL.Path, "/containers/json") {
			<-r.Context().Done()
		}
		_, _ = io.WriteString(w, `{"NCPU":2}`)
	}
	inMemory(t, slow, func(t *testing.T, d *docker.Driver) {
		testkit.Must(t, d.Check(t.Context()))
		began := time.Now()
		if _, err := d.ComposeContainers(t.Context()); !says(err, "is not responding") || time.Since(began) > 3*time.Second {
			t.Errorf("got %v after %s, want within 3s that it does not answer", err, time.Since(began))
		}
	})
}
