package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
)

// These tests check the alert data_left: for anonymous volumes after a repair, and for jobs that
// stay with a directory whose writer has moved.

// leftAlert returns the alert data_left once all nodes have looked at their volumes, or the zero value.
func (r anonymousRig) leftAlert() api.Alert {
	r.Pass(90 * time.Second)
	all, err := r.Nodes[2].Agent.Alerts(r.T.Context())
	testkit.Must(r.T, err)

	for _, alert := range all {
		if alert.Kind == api.AlertDataLeft {
			return alert
		}
	}
	return api.Alert{}
}

func (r anonymousRig) wantNothingLeft() {
	r.T.Helper()
	if got := r.leftAlert(); got.ID != "" {
		r.T.Fatalf("got %+v, want no such alert", got)
	}
}

// mayScale is a key that makes a service's only task continue without its anonymous volumes, as one of several would.
const mayScale = "x-orch-autoscale: {max: 9, cpu: 1}, "

// deployOnFirst runs shop-db on n0. Only n1 can replace it.
func (r anonymousRig) deployOnFirst(service string) {
	r.must("node cordon n1 n2")
	r.must(composeIn(r.T, "\nservices: {db: "+service+"}") + "up -d")
	r.must("node resume n1")
}

// deployScalable is deployOnFirst for a service that is repaired without its anonymous volumes.
func (r anonymousRig) deployScalable(service string) {
	r.deployOnFirst(strings.Replace(service, "{", "{"+mayScale, 1))
}

// cutPower switches off n0 or n1 until shop-db runs on the other one.
func (r anonymousRig) cutPower(node int) {
	r.Crash(r.Nodes[node])
	r.awaitTask("shop-db", 1-node)
	r.Pass(10 * time.Second)
	r.Nodes[node].Start()
}

// withEachAnonymous runs a test for both kinds of anonymous volume, mounted at /pg/data.
func withEachAnonymous(t *testing.T, test func(*testing.T, anonymousRig)) {
	for name, service := range map[string]string{"image": "{image: pg}", "file": "{image: db, volumes: [/pg/data]}"} {
		t.Run(name, func(t *testing.T) {
			withAnonymous(t, func(t *testing.T, r anonymousRig) {
				r.deployScalable(service)
				test(t, r)
			})
		})
	}
}

func TestRepairNamesTheWayBackToItsData(t *testing.T) {
	const wayBack = "move shop-db.0 n0 --without-data"
	withEachAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.writeAt("shop-db.0", "/pg/data")
		r.cutPower(0)
		r.wantAt("shop-db.0", "/pg/data", "")

		// Neither a new container nor another move makes the cluster forget the data.
		r.must("restart shop-db")
		r.must("node resume n2")
		r.must("move shop-db.0 n2")
		if got := r.leftAlert(); got.Node != "n0" || got.Task != "shop-db.0" || !strings.HasSuffix(got.Message, wayBack) {
			t.Fatalf("got %+v, want an alert about n0 that advises %s", got, wayBack)
		}
		for _, v := range r.volumes() {
			if got, want := strings.Contains(v.Reason, wayBack), v.NodeName == "n0"; got != want {
				t.Errorf("got %+v, want the way back in its reason: %t", v, want)
			}
		}

		r.must(wayBack)
		r.wantAt("shop-db.0", "/pg/data", "shop-db.0")
		r.must("status")
		r.must("move shop-db.0 n1")
		r.wantAt("shop-db.0", "/pg/data", "shop-db.0")
		r.wantNothingLeft()
	})
}

func TestRepairRaisesAnAlert(t *testing.T) {
	peertest.Short(t)
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.deployScalable("{image: pg}")
		r.writeAt("shop-db.0", "/pg/data")
		r.cutPower(0)
		if got := r.leftAlert(); got.Node != "n0" {
			t.Errorf("got %+v, want an alert about n0", got)
		}
	})
}

func TestEmptyOrRemovedVolumeIsNotLeftData(t *testing.T) {
	withEachAnonymous(t, func(_ *testing.T, r anonymousRig) {
		r.cutPower(0)
		r.wantNothingLeft()

		r.writeAt("shop-db.0", "/pg/data")
		_, volume := r.mounted("shop-db.0", "/pg/data")
		r.cutPower(1)
		r.wantAlert(api.AlertDataLeft, volume)
		r.must("volume rm --node n1 " + volume)
		r.wantNothingLeft()
	})
}

func TestWritesOfTheInstanceThatStopsAreNamed(t *testing.T) {
	// A single worker stays with a stopped agent until its host has been silent.
	stopAgent := func(r anonymousRig) {
		r.Nodes[0].Stop()
		r.Split(r.Nodes[:1])
		r.Pass(5 * time.Second)
		r.Heal()
	}
	for name, fault := range map[string]struct{ begin, end func(anonymousRig) }{
		"partition":     {func(r anonymousRig) { r.Split(r.Nodes[:1], r.Nodes[1:]) }, func(r anonymousRig) { r.Heal() }},
		"stopped agent": {stopAgent, func(r anonymousRig) { r.Nodes[0].Start() }},
		"killed agent":  {func(r anonymousRig) { r.Kill(r.Nodes[0]) }, func(r anonymousRig) { r.Nodes[0].Start() }},
	} {
		t.Run(name, func(t *testing.T) {
			withEachAnonymous(t, func(t *testing.T, r anonymousRig) {
				r.writeAt("shop-db.0", "/pg/data")
				fault.begin(r)
				r.awaitTask("shop-db", 1)
				r.Pass(10 * time.Second)
				r.writeAt("shop-db.0", "/pg/data")
				fault.end(r)

				got := r.leftAlert()
				want := "n0"
				if peertest.Running(1, "shop-db", r.Nodes[0])() == "" {
					want = "n1"
				}
				if got.Node != want {
					t.Errorf("got %+v, want an alert about %s", got, want)
				}
			})
		})
	}
}

func TestCutOffPrimaryKeepsItsAnonymousVolume(t *testing.T) {
	const replicated = "x-orch-copies: 1, x-orch-copy-every: 10s, x-orch-failover-after: 1m"
	for name, mounts := range map[string]string{
		"image": "image: pg, volumes: ['app:/data']",
		"file":  "image: db, volumes: ['app:/data', /pg/data]",
	} {
		t.Run(name, func(t *testing.T) {
			withAnonymous(t, func(t *testing.T, r anonymousRig) {
				r.must("node cordon n1 n2")
				r.must(composeIn(t, fmt.Sprintf("\nservices: {db: {%s, %s}}\nvolumes: {app: {name: app}}", mounts, replicated)) + "up -d")
				r.write(0, "app", "copied")
				_, volume := r.mounted("shop-db.0", "/pg/data")
				r.write(0, volume, "kept")
				r.must("node resume n1")
				r.wantCopies("app", "n1")
				r.Pass(time.Minute)

				began := r.Now()
				for _, other := range []string{"n1", "n2"} {
					r.Net.BlockPort("n0", other, memnet.PeerPort)
					r.Net.BlockPort(other, "n0", memnet.PeerPort)
				}
				r.awaitTask("shop-db", 1)
				r.NoStarts(30*time.Second, "after the failover")
				r.wantAlert(api.AlertNodeCutOff, "n0")
				r.wantAt("shop-db.0", "/pg/data", "")
				if got := r.read(1, "app"); got != "copied" {
					t.Errorf("got %q in the new primary, want the copied data", got)
				}

				r.Heal()
				r.NoStarts(90*time.Second, "when the old primary returns")
				r.wantAlert(api.AlertDataLeft, volume)
				if _, got, _ := r.Extremes("shop-db", began); got != 1 {
					t.Errorf("got up to %d writers, want 1", got)
				}

				// A move back brings the new anonymous volume along, which must not overwrite the old one.
				r.writeAt("shop-db.0", "/pg/data")
				r.must("move shop-db.0 n0")
				r.wantAt("shop-db.0", "/pg/data", "shop-db.0")
				hasOldData := func(v api.VolumeCopy) bool { return v.NodeName == "n0" && r.read(0, v.Name) == "kept" }
				if got := r.volumes(); !slices.ContainsFunc(got, hasOldData) {
					t.Errorf("got %+v, want a volume with the old data on n0", got)
				}
			})
		})
	}
}

func TestBackupDoesNotReadTheOldDirectory(t *testing.T) {
	const file = `
x-orch-node-directory: %s:%s
services:
  db: {image: db, volumes: ["./data:/d"]}
  backup: {image: backup, command: ["true"], volumes: ["./data:/d:ro"], x-orch-schedule: "* * * * *"}
`
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		var runs [3]atomic.Int32
		for i, n := range r.Nodes {
			n.Volumes.Started = func(_ string, spec runtime.Spec, _ []peertest.Mount) {
				if spec.Labels.Job == "shop-backup" {
					runs[i].Add(1)
				}
			}
		}
		dir := r.T.TempDir()
		r.must(composeIn(r.T, fmt.Sprintf(file, "n0", dir)) + "up -d")
		r.wantNothingLeft()

		testkit.Write(r.T, dir+"/data/rows", "copied by hand") // all nodes see this directory
		r.must("stop shop-db")
		r.must("move shop-db.0 n1", "job shop-backup also mounts "+dir+"/data on node n0")
		r.must("restart shop-db")
		before := runs[0].Load()
		if got := r.leftAlert(); got.Job != "shop-backup" || got.Node != "n0" {
			r.T.Errorf("got %+v, want an alert about shop-backup on n0", got)
		}

		r.must(composeIn(r.T, fmt.Sprintf(file, "n1", dir)) + "up -d")
		r.wantNothingLeft()
		if runs[1].Load() == 0 {
			r.T.Error("got no backup on n1, want one after the deploy there")
		}

		// The old files can still be inspected.
		r.must("run --name look --type batch --wait --constraint node.hostname==n0 -v " + dir + "/data:/d:ro look true")
		if got := runs[0].Load() - before; got != 0 {
			t.Errorf("got %d backups of the old directory, want none", got)
		}
	})
}
