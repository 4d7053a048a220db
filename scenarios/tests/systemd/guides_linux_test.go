package systemd_test

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/peer/volumes/volumetest"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// TestGuideToDeploying follows deploy.md. The application is the program tiny, and its migration writes a row to the database.
func TestGuideToDeploying(t *testing.T) {
	rig.ParallelLong(t)
	volumetest.Postgres.Need(t)
	f := bootFleet(t, systemdtest.New(t))
	f.laptop.Must(t, "setsid -f dockerd >/var/log/docker 2>&1")
	f.laptop.Await(t, "docker info", "Server Version")
	havePostgres(t, append(f.servers, f.laptop)...)
	f.serveAuthority(t, "shop.example.org")
	f.laptop.Must(t, "rm -r shop")
	f.laptop.Copy(t, dockertest.Program(t), "/root/shop/tiny")
	f.laptop.Write(t, "/root/shop/migrate", `#!/bin/sh
read -r PGPASSWORD <$DB_PASSWORD_FILE && export PGPASSWORD
exec psql -h $DB_HOST -U postgres -c 'create table if not exists runs (n int); insert into runs values (1)'`)
	f.laptop.Copy(t, "/bin/busybox", "/root/shop/busybox")
	f.laptop.Write(t, "/root/shop/curl", "#!/bin/sh\nexec /busybox wget -qO- $2") // the image has no curl
	f.laptop.Must(t, "chmod +x shop/curl shop/migrate && git init -q shop")
	f.laptop.Must(t, "git config --global user.name test && git config --global user.email test@laptop")
	commit := func(subject, command string) {
		f.laptop.Write(t, "/root/shop/Dockerfile",
			"FROM postgres:17\nCOPY tiny migrate busybox /\nCOPY curl /usr/bin/\nENTRYPOINT []\nCMD "+command)
		f.laptop.Must(t, "cd shop && git add -A && git commit -qm '"+subject+"'")
	}

	g := openGuide(t, "deploy.md", f.laptop, "/root/shop")
	g.follow("Create the cluster")
	f.laptop.Must(t, "orch domain config --authority https://"+f.laptop.Addr+"/dir --authority-root /run/ca/server.pem")
	g.follow("Store the secret", "Describe the application")
	commit("Open the shop", `["/tiny", "site", "8000"]`)
	g.follow("Deploy", "Deploy from CI")
	const images = "orch ps shop-web --format '{{.Image}}'"
	firstImages := f.laptop.Must(t, images)
	commit("Add a cart", `["/tiny", "out", "second version", "site", "8000"]`)
	runWorkflow(t, f.laptop, "/root/shop")
	commit("Add currencies", `["/tiny", "err", "no such setting: CURRENCY", "exit", "1"]`)
	g.follow("When a release fails", "Roll back")

	if got := f.laptop.Must(t, images); got != firstImages {
		t.Errorf("after the rollback: got the images %q, want %q", got, firstImages)
	}
	const psql = "orch exec shop-db psql -U postgres -Atc "
	wantRuns := func(when, want string) {
		t.Helper()
		if got := f.laptop.Must(t, psql+"'select count(*) from runs'"); got != want {
			t.Errorf("%s: got %s runs of the migration, want %s", when, got, want)
		}
	}
	wantRuns("after three deploys", "3")

	g.follow("Back up the database")
	f.laptop.Must(t, psql+"'insert into runs values (2)'")
	g.follow("Restore the database")
	wantRuns("after the restore", "3")

	const readPassword = "orch exec shop-web /busybox cat /run/secrets/password"
	oldPassword := f.laptop.Must(t, readPassword)
	g.follow("Rotate the password")
	f.laptop.Must(t, "orch exec shop-web.0 /migrate && orch exec shop-web.1 /migrate")
	wantRuns("with the new password", "5")
	exitsWith(t, f.laptop, "orch exec -e PGPASSWORD="+oldPassword+" shop-web psql -h db -U postgres -l", 2, "authentication failed")

	g.follow("Uploads")
	plan := f.laptop.Must(t, "cd shop && orch deploy --dry-run -f uploads.yaml -p uploads 2>&1")
	if !strings.Contains(plan, "run on one node") || strings.Contains(plan, "each deploy causes downtime") {
		t.Errorf("got the plan\n%s\nwant a warning about one node, and none about deploys", plan)
	}
}

// runWorkflow runs the scripts of the guide's workflow in a clone of the repository, as a user who has neither orch's settings nor a key.
func runWorkflow(t *testing.T, m *systemdtest.Machine, repository string) {
	t.Helper()
	var workflow struct {
		Jobs map[string]struct {
			Env   map[string]string
			Steps []struct{ Run string }
		}
	}
	must(t, yaml.Unmarshal([]byte(m.Must(t, "cat "+repository+"/.github/workflows/deploy.yml")), &workflow))
	secrets := strings.NewReplacer("${{ secrets.SSH_KEY }}", m.Must(t, "cat .ssh/id_ed25519"),
		"${{ secrets.KNOWN_HOSTS }}", m.Must(t, "ssh-keyscan first second third"))
	script := "set -e; cd; git clone -q /tmp/origin checkout; cd checkout\n"
	for name, value := range workflow.Jobs["deploy"].Env {
		script += "export " + name + "='" + secrets.Replace(value) + "'\n"
	}
	for _, step := range workflow.Jobs["deploy"].Steps {
		script += step.Run + "\n"
	}
	m.Write(t, "/tmp/workflow", script)
	m.Must(t, "git clone -q "+repository+" /tmp/origin && chown -R guest /tmp/origin /run/docker.sock")
	m.Must(t, "sudo -iu guest env -u SUDO_USER USER=ci bash /tmp/workflow")
}

// TestGettingStarted follows getting-started.md. The laptop stands in for ntfy.
func TestGettingStarted(t *testing.T) {
	idle := rig.ParallelLong(t)
	volumetest.Postgres.Need(t)
	f := bootFleet(t, systemdtest.New(t))
	havePostgres(t, f.servers...)
	f.onAll(t, imageOfTiny("nginx:1.27", "site 80"))
	f.onAll(t, "echo "+f.laptop.Addr+" ntfy.test >>/etc/hosts")
	messages := make(chan string, 100)
	serveIn(t, f.laptop.NetworkNamespace(), ":80", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a part would lack what the test awaits
		messages <- r.Header.Get("Title") + " " + string(body)
	}))

	g := openGuide(t, "getting-started.md", f.laptop, "/root/tutorial", "192.168.1.50", "10.77.0.50", "https://ntfy.sh", "http://ntfy.test")
	g.follow("Create the cluster", "Deploy a Compose file")
	written := f.laptop.Must(t, "date -u +%FT%T")
	g.follow("Give the cluster one address", "Get notifications")

	idle()
	countNewCopies := `orch volume inspect shop_data | jq 'map(select(.copy and .shows[:19] > "` + written + `")) | length'`
	f.laptop.Await(t, countNewCopies, `^2\n$`)
	g.follow("Check the copies")

	name := f.laptop.Must(t, "orch ps shop-db --format '{{.NodeName}}'")
	lost := f.servers[slices.IndexFunc(f.servers, func(m *systemdtest.Machine) bool { return m.Name == name })]
	lost.Must(t, "ip link set eth0 down")
	awaitAlert(t, messages, name)
	f.laptop.Await(t, "orch exec shop-db sh -c ': >/tmp/recovered && pg_isready'", "accepting connections")
	g.follow("Pull the plug")

	lost.Must(t, "ip link set eth0 up && ip route replace default dev eth0")
	f.laptop.Await(t, "orch nodes --format '{{.Status}}'", `^ready\nready\nready\n$`)
	g.follow("Clean up")
}

// awaitAlert waits for a notification that raises an alert about the node.
func awaitAlert(t *testing.T, messages <-chan string, node string) {
	t.Helper()
	for ctx := rig.Deadline(t, 3*rig.Patience); ; {
		select {
		case message := <-messages:
			if strings.Contains(message, "ALERT") && strings.Contains(message, node) {
				return
			}
		case <-ctx.Done():
			t.Fatalf("got no message about %s, want an alert", node)
		}
	}
}

// imageOfTiny returns a line that makes an image with that name, in which the program tiny takes those steps.
func imageOfTiny(name, steps string) string {
	return "docker create --name base tiny " + steps + " && docker commit base " + name + " && docker rm base"
}

// serveAuthority runs a CA on the laptop, with its files in /run/ca, and has name lead to the servers. The laptop's curl trusts it.
func (f *fleet) serveAuthority(t *testing.T, name string) {
	t.Helper()
	pebble, err := rig.PebbleBinary()
	must(t, err)
	var hosts string
	for _, m := range f.servers {
		hosts += m.Addr + " " + name + "\n"
	}
	f.laptop.Copy(t, pebble, "/run/ca/pebble")
	f.laptop.Write(t, "/run/ca/hosts", hosts)
	f.laptop.Must(t, "cat /run/ca/hosts >>/etc/hosts && setsid -f /run/ca/pebble "+f.laptop.Addr+" /run/ca >/var/log/ca 2>&1")
	f.laptop.Await(t, "cat /run/ca/server.pem", "END CERTIFICATE")
	f.laptop.Write(t, "/root/.curlrc", "cacert = /run/ca/root.pem\n")
	f.onAll(t, "echo nameserver "+f.laptop.Addr+" >/etc/resolv.conf")
}
