package systemd_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerRestoreFromRestic loses all machines of a cluster. A PostgreSQL comes back on a new one, from the backup of the cluster and
// a restic backup of its copy. All commands for that are those of the manual.
func TestDockerRestoreFromRestic(t *testing.T) {
	rig.Parallel(t)
	testkit.Integration(t)
	volumetest.Postgres.Need(t)
	if _, err := exec.LookPath("restic"); err != nil {
		t.Skip("this machine has no restic")
	}
	ctx := rig.Deadline(t, 6*rig.Patience)
	network := rig.NewNetwork(t)
	a, b, fresh := network.Machine("a", "203.0.113.7/24"), network.Machine("b", "203.0.113.8/24"), network.Machine("first", "203.0.113.9/24")
	repo := serveRepository(t, fresh, "203.0.113.9:8000")
	for _, m := range []*rig.Machine{a, b, fresh} {
		image, err := dockertest.Client(t).ImageSave(ctx, []string{volumetest.Postgres.Image})
		must(t, err)
		load := m.Shell(ctx, "docker load")
		load.Stdin = image
		must(t, load.Run())
		must(t, image.Close())
		m.Must(`cd /var/lib && echo 'open sesame' >passphrase && echo RESTIC_REPOSITORY=rest:http://203.0.113.9:8000/ >restic.env`)
		if m != a {
			m.Must(resticImage)
		}
	}
	a.Agent(ctx, "orch start")
	b.Agent(ctx, "orch join 203.0.113.7 --token-file -", a.Types(ctx, "orch token").Stdout)
	command := volumetest.Postgres.Command
	a.Must(`orch volume create pgdata --node a && orch run --name pg --pull never -e REST=0.5 -v pgdata:/data `+
		volumetest.Postgres.Image+" "+strings.Join(command[:len(command)-1], " ")+` "$(cat)"`, command[len(command)-1])
	a.Shows(ctx, "orch logs --raw -n all pg.0 | grep -x 30", `30`) // so many rows are durable
	a.Must("orch update pg --copies 1")
	a.Shows(ctx, "orch volume ls", `copy, \d+s old`)

	a.Must(`cd /var/lib && echo swordfish >restic.password && env $(cat restic.env) restic init --no-cache --password-file restic.password`)
	a.Must("set -e; cd /var/lib\n" + rig.Recipe(t, "backup.md", "Back up every night", 1))
	a.Shows(ctx, "orch logs backup", `snapshot \w+ saved`)
	a.Must("cd /var/lib && " + rig.Recipe(t, "backup.md", "Back up the cluster", 1))
	file := a.Types(ctx, "base64 /var/lib/cluster.orch").Stdout
	for _, m := range []*rig.Machine{a, b} {
		m.Off()
		m.Kill()
	}

	restore, _, _ := strings.Cut(rig.Recipe(t, "recovery.md", "Restore the cluster", 1), "&&") // this machine has no systemd
	fresh.Must("cd /var/lib && base64 -d >cluster.orch && "+restore, file)
	fresh.Agent(ctx, "orch start") // as its unit does
	restoreSlowly(ctx, t, fresh, repo)
	fresh.Shows(ctx, "orch logs --raw -n all pg.0 | grep found", `found \w+`)
	found := regexp.MustCompile(`found (\w+)`).FindStringSubmatch(fresh.Types(ctx, "orch logs --raw -n all pg.0 | grep found").Stdout)[1]
	if rows, err := strconv.Atoi(found); err != nil || rows < 30 {
		t.Errorf("PostgreSQL has found %q, want at least 30 rows and no damage", found)
	}
}

// restoreSlowly follows the manual while the repository stalls. The user loses patience, and comes back later.
func restoreSlowly(ctx context.Context, t *testing.T, m *rig.Machine, repo *repository) {
	t.Helper()
	repo.gate.Lock()
	open := sync.OnceFunc(repo.gate.Unlock)
	defer open()
	first := m.Shell(ctx, "echo $$ >/run/recipe; cd /var/lib\n"+rig.Recipe(t, "recovery.md", "From restic", 1))
	must(t, first.Start())
	m.Shows(ctx, "orch ps", `fetch.0 +first +running`)
	m.Must("kill -INT $(pgrep -P $(cat /run/recipe))")
	if first.Wait() == nil {
		t.Error("the interrupted recipe: got exit code 0, want a failure")
	}

	hint := rig.AdviceIn(t, m.Types(ctx, "orch wait fetch").Stderr, `orch wait --for .*`)
	rest := rig.Recipe(t, "recovery.md", "From restic", 2)
	if !strings.HasPrefix(rest, hint+" &&") {
		t.Errorf("the manual goes on with %q, want the hint %q", rest, hint)
	}
	second := m.Shell(ctx, rest)
	var output strings.Builder
	second.Stdout = &output
	second.Stderr = &output
	must(t, second.Start())
	m.Shows(ctx, "orch jobs", `(?m)^fetch .* running.*\npg .* stopped`)
	open()
	if err := second.Wait(); err != nil {
		t.Fatalf("%s: %v\n%s", rest, err, &output)
	}
}

// resticImage is a line that makes the image restic/restic of the machine's own restic.
const resticImage = `restic=$(command -v restic) && tar -ch --no-recursion /tmp $restic $(ldd $restic | grep -o '/[^ ]*') |
	docker import -c "ENTRYPOINT [\"$restic\"]" - restic/restic`

// serveRepository keeps a repository of restic in memory, and serves it at an address of the machine m until the test ends.
func serveRepository(t *testing.T, m *rig.Machine, address string) *repository {
	t.Helper()
	repo := &repository{}
	serveIn(t, "/proc/"+m.PID()+"/ns/net", address, repo)
	return repo
}

// serveIn serves HTTP at an address of the network namespace that has that file, until the test ends.
func serveIn(t *testing.T, namespace, address string, handler http.Handler) {
	t.Helper()
	var listener net.Listener
	must(t, rig.InNamespace(namespace, func() (err error) {
		listener, err = net.Listen("tcp", address)
		return err
	}))
	server := &http.Server{Handler: handler, ReadHeaderTimeout: rig.EngineTime}
	go func() { _ = server.Serve(listener) }() // until Close
	t.Cleanup(func() { must(t, server.Close()) })
}

// A repository speaks version 1 of restic's REST protocol.
type repository struct {
	files sync.Map
	gate  sync.RWMutex // requests stall while a test holds it
}

func (repo *repository) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	repo.gate.RLock()
	defer repo.gate.RUnlock()
	switch content, found := repo.files.Load(r.URL.Path); {
	case r.Method == http.MethodPost:
		b, err := io.ReadAll(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		repo.files.Store(r.URL.Path, b)
	case r.Method == http.MethodDelete:
		repo.files.Delete(r.URL.Path)
	case strings.HasSuffix(r.URL.Path, "/"):
		names := []string{}
		for path := range repo.files.Range {
			if name, ok := strings.CutPrefix(path.(string), r.URL.Path); ok {
				names = append(names, name)
			}
		}
		_ = json.NewEncoder(w).Encode(names) // restic notices
	case found:
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content.([]byte)))
	default:
		http.NotFound(w, r)
	}
}
