package systemd_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// actOnNamedCluster names the cluster of the servers to commands that read a data directory: on a member, on a laptop that is no node,
// and on one that has a cluster of its own.
func (f *fleet) actOnNamedCluster(t *testing.T) {
	const https = "ORCH_API=first:7070 " // HTTPS, since it is not loopback
	token := f.first.Must(t, "orch token")
	exitsWith(t, f.second, https+"orch token", 0, token)
	exitsWith(t, f.second, https+"orch cluster backup own.orch", 0, "Saved")
	exitsWith(t, f.second, "ORCH_API=127.0.0.1:7170 orch cluster backup own.orch", 7, "cannot verify that 127.0.0.1:7170 belongs")

	exitsWith(t, f.laptop, https+"orch cluster backup named.orch", 1, "ORCH_API=ssh://")
	exitsWith(t, f.laptop, "ORCH_API=ssh://root@first:2222,ssh://root@second:2222 orch cluster backup named.orch", 7)
	const lastWorks = "ORCH_API=https://first:7070,ssh://root@first:2222,ssh://admin@second "
	exitsWith(t, f.laptop, lastWorks+"orch cluster backup named.orch", 0, "Saved")
	exitsWith(t, f.laptop, https+"orch cluster restore named.orch", 2, "cannot restore on first:7070")

	f.laptop.Must(t, "orch cluster restore named.orch")
	for _, command := range []string{"orch token", "orch token --api", "orch token --ca", "orch cluster backup wrong.orch"} {
		exitsWith(t, f.laptop, https+command, 4, "cannot verify that first:7070 belongs to the cluster in data directory")
	}
	for _, command := range []string{"orch token", "orch token --api", "orch cluster backup wrong.orch"} {
		exitsWith(t, f.laptop, https+"ORCH_TOKEN="+token+" "+command, 4, ", but data directory ")
	}
	exitsWith(t, f.laptop, https+"ORCH_TOKEN="+token+" orch token --ca", 0, "BEGIN CERTIFICATE")
	exitsWith(t, f.laptop, https+"orch join second", 2, "not an address of this host")
	refusal := exitsWith(t, f.laptop, "ORCH_API=ssh://root@first orch token", 4)
	exitsWith(t, f.laptop, regexp.MustCompile(`ssh \S+ orch token`).FindString(refusal), 0, token)
	exitsWith(t, f.laptop, https+"orch token --data-dir /var/lib/orch", 0, f.laptop.Must(t, "orch token"))
	exitsWith(t, f.laptop, "ORCH_API=127.0.0.1:7070 orch cluster backup stopped.orch", 0, "stopped agent", "Saved")
	exitsWith(t, f.laptop, "ORCH_API=127.0.0.1:7170 orch cluster backup stopped.orch", 7, "cannot verify that 127.0.0.1:7170 belongs")
}

// backUpCutOff makes backups through a node that has missed a secret, with the programs of this build and of the latest release there.
func (f *fleet) backUpCutOff(t *testing.T) {
	const warning = "this node cannot reach 2 of the 3 nodes"
	through := func(node string) string { return "ORCH_API=ssh://root@" + node + " orch cluster backup nightly.orch" }
	others := f.first.Addr + "," + f.second.Addr
	f.third.Must(t, "iptables -I INPUT -s "+others+" -j DROP && iptables -I OUTPUT -d "+others+" -j DROP")
	f.third.Await(t, "orch nodes --format '{{.Status}}'", `(?s)failed.*failed`)
	f.first.Must(t, "echo hunter2 | orch secret create late -")
	if got := exitsWith(t, f.laptop, through("first"), 0, "1 secret"); strings.Contains(got, "warning") {
		t.Errorf("a backup through the majority: got %s, want no warning", got)
	}
	want := f.laptop.Must(t, "cksum nightly.orch")

	exitsWith(t, f.third, "orch cluster backup local.orch", 4, warning, "--force")
	exitsWith(t, f.third, "orch cluster backup local.orch --force", 0, warning)
	exitsWith(t, f.laptop, through("third"), 4, warning, "--force")
	exitsWith(t, f.laptop, through("third")+".new --force", 0, warning, "0 secrets")
	exitsWith(t, f.laptop, "ORCH_API=ssh://root@third,ssh://root@first orch cluster backup next.orch", 0, warning, "1 secret")
	f.third.Copy(t, releasetest.Latest.Binary(t), "/usr/local/bin/orch")
	exitsWith(t, f.laptop, through("third"), 4, warning, "--force")
	exitsWith(t, f.laptop, "cksum nightly.orch", 0, want)
	exitsWith(t, f.laptop, through("third")+" --force", 0, warning, "0 secrets")
	exitsWith(t, f.laptop, through("first"), 0, "1 secret")
}
