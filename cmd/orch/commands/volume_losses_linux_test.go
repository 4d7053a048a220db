package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests check that no task loses an anonymous volume, or writes to a leftover, without an alert.

// wantLeft checks the lasting alert data_left.
func (r anonymousRig) wantLeft(node string, texts ...string) {
	r.T.Helper()
	got := r.leftAlert()
	for _, text := range texts {
		if got.Node != node || !strings.Contains(got.Message, text) {
			r.T.Fatalf("got %+v, want an alert about %s that says %q", got, node, text)
		}
	}
}

// mustOn runs a command through the given node.
func (r anonymousRig) mustOn(node int, line string) {
	r.T.Helper()
	runOn(r.T, r.Nodes[node].Agent.ServeAPI(), line).Want(r.T, exit.Done)
}

func TestImageThatMovesItsVolumeRaisesAnAlert(t *testing.T) {
	withAnonymous(t, func(_ *testing.T, r anonymousRig) {
		r.Play(func(spec runtime.Spec) fake.Behaviour {
			return fake.Behaviour{AnonymousPaths: []string{map[string]string{"pg:17": "/pg/data", "pg:18": "/pg"}[spec.Image]}}
		})
		r.deployOnFirst("{image: 'pg:17'}")
		r.writeAt("shop-db.0", "/pg/data")
		_, volume := r.mounted("shop-db.0", "/pg/data")

		r.must("update shop-db --image pg:18")
		r.must("restart shop-db")
		r.wantLeft("n0", volume, "deploy the previous image")

		r.must("update shop-db --image pg:17")
		r.wantAt("shop-db.0", "/pg/data", "shop-db.0")
		r.wantNothingLeft()
	})
}

func TestVanishedAnonymousVolumeRaisesAnAlert(t *testing.T) {
	for _, commands := range []string{"restart shop-db", "move shop-db.0 n1; restart shop-db"} {
		t.Run(commands, func(t *testing.T) {
			withEachAnonymous(t, func(t *testing.T, r anonymousRig) {
				_, volume := r.mounted("shop-db.0", "/pg/data")
				r.must("stop shop-db")
				testkit.Must(t, r.Nodes[0].Volumes.Prune(volume))

				for command := range strings.SplitSeq(commands, "; ") {
					r.must(command)
				}
				r.wantLeft("n0", volume+" has not been found")

				r.must("status --dismiss shop-db")
				r.must("restart shop-db")
				r.must("status")
			})
		})
	}
}

func TestRepairAlertsWithoutTheOldNode(t *testing.T) {
	withEachAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.writeAt("shop-db.0", "/pg/data")
		_, volume := r.mounted("shop-db.0", "/pg/data")
		r.Crash(r.Nodes[0])
		r.awaitTask("shop-db", 1)
		r.wantAlert(api.AlertDataLeft, "that node is unreachable")

		// The node returns without the volume, as after a revert to a snapshot.
		testkit.Must(t, r.Nodes[0].Volumes.Prune(volume))
		r.Nodes[0].Start()
		r.wantLeft("n0", volume+" has not been found")
	})
}

func TestRenamedServiceIsToldOfItsAnonymousVolume(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.deployOnFirst("{image: pg}")
		_, volume := r.mounted("shop-db.0", "/pg/data")

		r.must(composeIn(t, "\nservices: {pg: {image: pg}}")+"up -d --remove-orphans", "shop-db.0 will be removed", "name: "+volume)
		r.must("rollback -p shop", "name: "+volume)

		const advised = "\nservices: {db: {image: pg, volumes: ['data:/pg/data']}}\nvolumes: {data: {name: "
		r.write(0, volume, "rows")
		r.must(strings.Replace(composeIn(t, advised+volume+"}}"), "compose", "deploy", 1) + "--without-data")
		if got := r.Nodes[0].Volumes.Writers(volume); len(got) != 1 {
			t.Errorf("got the writers %q after following the hint, want one", got)
		}
	})
}

func TestWinnerOfAPartitionHasAlsoMovedTheTask(t *testing.T) {
	withAnonymous(t, func(_ *testing.T, r anonymousRig) {
		r.deployScalable("{image: pg, expose: [53/udp]}") // without a port, a minority would not take it over
		r.must("node resume n2")
		r.Split(r.Nodes[1:2], append(r.Nodes[:1:1], r.Nodes[2]))
		r.awaitTask("shop-db", 1)
		r.writeAt("shop-db.0", "/pg/data")
		_, volume := r.mounted("shop-db.0", "/pg/data")

		r.must("move shop-db.0 n2")
		r.must("update shop-db -e V=2")
		r.must("move shop-db.0 n0")
		r.Heal()
		r.wantLeft("n1", volume)
	})
}

func TestVolumeCreatedOnBothSidesOfAPartition(t *testing.T) {
	withAnonymous(t, func(_ *testing.T, r anonymousRig) {
		r.Split(r.Nodes[:1], r.Nodes[1:])
		r.Pass(time.Minute)
		r.must("run --name db -v app:/data db:1")
		r.mustOn(0, "run --name db -v app:/data db:2")
		r.Heal()
		r.wantLeft("n0", "db.0 also ran with app")

		r.must("volume rm app --node n0")
		r.wantNothingLeft()
	})
}

func TestWritesOnAStaleNodeRaiseAnAlert(t *testing.T) {
	for name, tt := range map[string]struct {
		source     string
		bootsFirst bool
	}{
		"volume":               {"app", true},
		"directory":            {t.TempDir(), true},
		"node that is current": {"app", false},
	} {
		t.Run(name, func(t *testing.T) {
			withAnonymous(t, func(t *testing.T, r anonymousRig) {
				r.must("node cordon n1 n2")
				r.must("run --name db -v " + tt.source + ":/data db:1")
				r.must("node resume n1")
				r.Crash(r.Nodes[0])
				r.Pass(30 * time.Second)
				r.must("move db.0 n1 --without-data")
				if !tt.bootsFirst {
					r.Nodes[0].Start()
					r.wantNothingLeft()
					return
				}

				r.Crash(r.Nodes[1:]...)
				r.Nodes[0].Start()
				r.Pass(2 * time.Minute)
				r.awaitTask("db", 0)
				r.Nodes[1].Start()
				r.Nodes[2].Start()
				r.connect()
				r.wantLeft("n0", "db.0 also ran with "+tt.source)
				if got := r.must("volume ls --no-trunc").Out; tt.source == "app" && !strings.Contains(got, "may have writes") {
					t.Errorf("got %s, want the writes in the listing", got)
				}

				r.must("move db.0 n0 --without-data")
				r.wantNothingLeft()
			})
		})
	}
}
