package packages

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/runtime/docker/tinyimage"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// later is the version to which the tests upgrade.
const later = "99.0.0"

// A machine is one on which a test installs orch.
type machine struct{ *systemdtest.Machine }

// boot returns a new machine whose engine has the image tiny.
func boot(t *testing.T, n *systemdtest.Network, name string) machine {
	t.Helper()
	m := n.Boot(t, name)[0]
	testkit.Must(t, tinyimage.Import(t.Context(), m.DockerHost(), "tiny:1", dockertest.Program(t)))
	return machine{m}
}

// want runs a line that has to succeed, and compares its output.
func (m machine) want(t *testing.T, line, want string) {
	t.Helper()
	if got := m.Must(t, line); got != want {
		t.Errorf("%s: got %q, want %q", line, got, want)
	}
}

// wantAgent checks the version and commit that the machine's node tells.
func (m machine) wantAgent(t *testing.T, version, commit string) {
	t.Helper()
	m.want(t, `orch version --format '{{.Server.Version}} {{printf "%.7s" .Server.Commit}}'`, version+" "+commit)
	m.Await(t, "orch nodes --format '{{.Status}} {{.Version}} {{.Commit}}'", "^ready "+regexp.QuoteMeta(version+" "+commit)+"\n$")
}

// containers lists the containers of the job db.
const containers = "docker ps --quiet --filter label=orch.job=db"

// serve runs the service db, has another container reach it by its name, and returns its container. The names need the gateway,
// and orch run -i the program that waits for a client: both are the agent's own program in a container.
func (m machine) serve(t *testing.T) string {
	t.Helper()
	m.Must(t, "orch run -d --name db tiny:1 who 5432")
	m.reaches(t)
	return m.Await(t, containers, `^\w+\n$`)
}

func (m machine) reaches(t *testing.T) {
	t.Helper()
	m.Await(t, "orch run --rm -i tiny:1 get db:5432", `db\.0`)
}

// wantText checks that a text has all these parts.
func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("got\n%s\nwant %q in it", text, part)
		}
	}
}

func TestDist(t *testing.T) {
	t.Parallel()
	need(t, "make", "dpkg", "rpm", "perl")
	n := systemdtest.New(t)
	version, commit := source(t)
	dist := makeDist(t)
	deb, laterDeb := filepath.Join(dist, fileName(version, "deb")), filepath.Join(makeDist(t, "VERSION="+later), fileName(later, "deb"))

	t.Run("files", func(t *testing.T) {
		archive, rpm := fileName(version, "tar.gz"), fileName(version, "rpm")
		for _, c := range []struct{ line, want string }{
			{"ls -A | wc -l", "4"},
			{"sha256sum --check checksums.txt | grep -c OK", "3"},
			{"tar -tf " + archive, "orch\nLICENSE\nTHIRD_PARTY_LICENSES\ncompletions/orch.bash\ncompletions/orch.fish\ncompletions/_orch"},
			{"tar -xOf " + archive + " THIRD_PARTY_LICENSES | grep -c -e '^Go standard library' -e '^github.com/hashicorp/serf@v'", "2"},
			{"dpkg --contents " + deb + " | grep -c /usr/share/doc/orch/THIRD_PARTY_LICENSES", "1"},
			{"dpkg --field " + deb + " Maintainer | grep -c ' <.*@.*>$'", "1"},
			{"rpm -qp --queryformat '%{NAME} %{VERSION}' " + rpm, "orch " + strings.Replace(version, "-", "~", 1)},
			{`rpm -qp --queryformat '[%{FILEMODES:perms} %{FILEUSERNAME} %{FILENAMES}\n]' ` + rpm, `drwx------ root /etc/orch
-rwxr-xr-x root /usr/bin/orch
-rw-r--r-- root /usr/lib/systemd/system/orch.service
-rw-r--r-- root /usr/share/bash-completion/completions/orch
-rw-r--r-- root /usr/share/fish/vendor_completions.d/orch.fish
-rw-r--r-- root /usr/share/licenses/orch/LICENSE
-rw-r--r-- root /usr/share/licenses/orch/THIRD_PARTY_LICENSES
-rw-r--r-- root /usr/share/zsh/site-functions/_orch`},
		} {
			if got := run(t, dist, "sh", "-c", c.line); got != c.want {
				t.Errorf("%s: got\n%s\nwant\n%s", c.line, got, c.want)
			}
		}
	})

	t.Run("deb", func(t *testing.T) {
		m := boot(t, n, "deb")
		m.Copy(t, deb, "/root/first.deb")
		m.Copy(t, laterDeb, "/root/later.deb")
		wantText(t, m.Must(t, "dpkg -i first.deb"), "systemctl enable --now orch")
		m.want(t, "systemctl is-enabled orch; systemctl is-active orch; true", "disabled\ninactive")
		m.Must(t, "orch systemd | cmp - /usr/lib/systemd/system/orch.service")
		wantText(t, m.Run(t, "orch systemd >/dev/null").Stderr, "would override")
		m.want(t, "bash -c '. /usr/share/bash-completion/completions/orch && complete -p orch' | grep -c __start_orch", "1")
		m.want(t, `perl -e 'do "/etc/needrestart/conf.d/orch.conf"; $rc = $nrconf{override_rc};
			for $unit ("orch.service", "orchard.service") {
				print "$unit $rc->{$_}" for grep { $unit =~ $_ } keys %$rc
			}'`, "orch.service 0")

		failToStart(t, m)
		m.Write(t, "/etc/orch/env", "ORCH_NAME=kept\n")
		m.want(t, "systemctl enable --now orch && orch nodes --format '{{.Name}}'", "kept") // the API answers at once
		m.wantAgent(t, version, commit)
		db := m.serve(t)

		agent := m.Must(t, "systemctl show --property MainPID orch")
		wantText(t, m.Must(t, "dpkg -i later.deb"), "runs the old binary until it is reloaded")
		m.want(t, "systemctl show --property MainPID orch && systemctl is-enabled orch", agent+"\nenabled")
		m.want(t, "orch version --format '{{.Client.Version}} {{.Server.Version}}'", later+" "+version)
		m.reaches(t) // with an agent whose file is gone
		m.Must(t, "systemctl reload orch")
		m.wantAgent(t, later, commit)
		m.reaches(t)

		m.Must(t, "dpkg --purge orch")
		m.want(t, "systemctl is-active orch; find /usr/bin /usr/lib/systemd /etc/systemd -name 'orch*'", "inactive")
		m.want(t, "cat /etc/orch/env", "ORCH_NAME=kept")
		m.Must(t, "dpkg -i later.deb && systemctl enable --now orch")
		m.reaches(t)
		m.want(t, containers, strings.TrimSpace(db))
	})

	t.Run("hidden unit", func(t *testing.T) {
		m := boot(t, n, "hidden")
		m.Copy(t, filepath.Join(dist, fileName(version, "tar.gz")), "/root/orch.tar.gz")
		m.Copy(t, laterDeb, "/root/later.deb")
		m.Must(t, "tar -xf orch.tar.gz -C /usr/local/bin orch")
		m.Must(t, "orch systemd | sed 's|/var/lib/orch|/srv/orch|' > /etc/systemd/system/orch.service && systemctl enable --now orch")
		node := m.Must(t, "orch nodes -q")
		db := m.serve(t)

		said := m.Must(t, "dpkg -i later.deb")
		wantText(t, said, "/etc/systemd/system/orch.service runs /usr/local/bin/orch instead of the packaged binary")
		m.wantAgent(t, version, commit)
		hint := strings.Join(regexp.MustCompile(`(?m)^  \S.*$`).FindAllString(said, -1), "\n")
		m.Must(t, "set -e\n"+hint)
		m.wantAgent(t, later, commit)
		m.want(t, "orch version --format '{{.Client.Version}}'", later)
		m.want(t, "orch nodes -q", node)
		m.want(t, containers, strings.TrimSpace(db))
		wantText(t, m.Must(t, "dpkg -i later.deb"), "runs the old binary until it is restarted")
		wantText(t, m.Must(t, "dpkg --remove orch"), "stopping the agent")
	})
}

// failToStart checks that systemctl fails if the agent does, that the agent comes up by itself when Docker does, and that it does
// not wait for other nodes. It leaves the agent stopped and without data.
func failToStart(t *testing.T, m machine) {
	t.Helper()
	fails := func(why string) {
		t.Helper()
		if r := m.Run(t, "systemctl enable --now orch"); r.Code == 0 {
			t.Errorf("systemctl enable --now: got exit code 0, want a failure because of %s", why)
		}
		m.Await(t, "journalctl --unit orch", why)
	}
	m.Write(t, "/etc/orch/env", "ORCH_DRIVERS=none\n")
	fails("--drivers")

	m.Write(t, "/etc/orch/env", "")
	m.Must(t, "systemctl stop docker")
	fails("driver docker")
	m.Must(t, "systemctl start docker")
	m.Await(t, "systemctl is-active orch", "^active")

	m.Must(t, "orch token > token && systemctl stop orch && rm -r /var/lib/orch")
	m.Write(t, "/etc/orch/env", "ORCH_JOIN=laptop\nORCH_TOKEN_FILE=/root/token\n") // no node runs there
	m.Must(t, "systemctl start orch && systemctl stop orch && rm -r /var/lib/orch")
}

func TestGoInstall(t *testing.T) {
	t.Parallel()
	need(t, "gcc", "ldd")
	m := boot(t, systemdtest.New(t), "first")
	version, commit := source(t)
	const program = "/root/go/bin/orch"
	built := goInstall(t)
	m.Copy(t, built, program)
	wantText(t, m.Must(t, "ldd "+program), "libc.so")
	m.Must(t, fmt.Sprintf("ln -s %s /usr/local/bin/", program))
	m.Must(t, "orch systemd > /etc/systemd/system/orch.service && systemctl enable --now orch")
	m.wantAgent(t, version, commit)
	db := m.serve(t)

	m.Copy(t, built, program) // as another go install replaces the file
	m.Must(t, "systemctl restart orch")
	m.reaches(t)
	m.want(t, containers, strings.TrimSpace(db))

	m.Must(t, "orch rm db && orch leave --force && systemctl disable --now orch")
	m.Must(t, "rm -r /etc/systemd/system/orch.service /etc/orch /var/lib/orch /usr/local/bin/orch "+program)
	m.want(t, "docker ps --all --quiet; docker images --format '{{.Repository}}'", "tiny")
}
