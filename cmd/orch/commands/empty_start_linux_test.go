package commands_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/identity"
)

// These tests cover the commands that let a task start without its data, and that do so only if they are told to.

func TestMoveInAnOutageNeedsTheDataOrTheFlag(t *testing.T) {
	for name, test := range map[string]func(*testing.T, *volumeRig){
		"without data": func(t *testing.T, r *volumeRig) {
			testkit.Must(t, r.Nodes[1].Volumes.WriteVolume("app", nil))
			for _, command := range []string{"move db.0", "move db.0 n1", "move db.0 n2", "move db.0 n2 --dry-run"} {
				r.run(command).Want(t, exit.Refused, "without its current data in volume app", "--without-data")
			}
			r.wantWait("db", "orch move db.0 --without-data")
			r.must("move db.0 --without-data")
		},
		"restored": func(t *testing.T, r *volumeRig) {
			testkit.Must(t, r.Nodes[1].Volumes.WriteVolume("app", map[string]string{"rows": "restored"}))
			r.must("move db.0 n1")
			r.awaitTask("db", 1)
			if got := r.read(1, "app"); got != "restored" {
				t.Errorf("got %q, want the restored data", got)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.must("volume create app --node n0")
				r.must("run --name db -v app:/data db:1")
				r.write(0, "app", "first")
				r.Crash(r.Nodes[0])
				r.Pass(time.Minute)
				test(t, r)
			})
		})
	}
}

func TestMoveWaitsIfTheSnapshotsDoNotFit(t *testing.T) {
	for _, command := range []string{"move db.0 n1 -d", "node drain n0 -d"} {
		t.Run(command, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.shrinkDisk(1)(15)
				r.runWithCopy()
				r.write(0, "app", "second")
				r.wantCopies("app", "n1")
				r.must("move db.0 n1 --dry-run", "waits while node n1 cannot save the snapshots of volume app")

				r.must("node cordon n2")
				r.must(command)
				r.Pass(time.Minute)
				if got := r.must("ps --no-trunc db").Out; !strings.Contains(got, "cannot save the snapshots of volume app") {
					t.Errorf("got\n%swant the reason for which the move waits", got)
				}
				r.wantRunsWith(0, "second")

				r.must("move db.0 n1", "snapshots of volume app")
				r.wantRunsWith(1, "second")
				r.wantDeleted(0)
			})
		})
	}
}

// awaitRestore gives the cluster the records with which a restore makes a named and an anonymous volume of shop-db.0 wait.
func (r *volumeRig) awaitRestore(volume, dir string) {
	stamp := record.Writer("restore").FirstStamp(uint64(time.Now().UnixMilli()))
	awaited := record.Volume{
		Node: record.FormerNode, NodeName: "old", Key: record.VolumeKey{Name: volume, Engine: record.FormerEngine}, Stamp: stamp,
	}
	volumeRecord, err := awaited.Record(time.Now())
	testkit.Must(r.T, err)
	pin := record.Pin{
		Node: record.FormerNode, NodeName: "old", Unused: true, AnonymousPaths: []string{dir}, Key: record.PinKey{Job: "shop-db"}, Stamp: stamp,
	}
	pinRecord, err := pin.Record(time.Now())
	testkit.Must(r.T, err)

	r.Nodes[0].Stop()
	table := filepath.Join(r.Nodes[0].DataDir, identity.Table)
	testkit.Must(r.T, replica.WriteStore(table, []gossip.Record{volumeRecord, pinRecord}, testkit.Quiet()))
	r.Nodes[0].Start()
	r.Pass(time.Minute)
}

func TestDeployWithoutDataEndsTheWaitAfterARestore(t *testing.T) {
	compose := composeIn(t, "\nservices: {db: {image: db, volumes: ['data:/d']}}\nvolumes: {data: }")
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.awaitRestore("shop_data", "/cache")

		got := r.run(compose+"up -d --wait").Want(t, exit.Waiting, "waiting for volume shop_data")
		if strings.Contains(got.Err, "is running release") {
			t.Errorf("got\n%swant no claim that the project is running", got.Err)
		}
		r.must(compose + "up -d --wait --without-data")
	})
}
