package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// These tests check the alert data_found, and the commands with which users act on found data.

// wantFoundWith waits for data_found on n1, and checks a part of its message.
func (r searchRig) wantFoundWith(want string) {
	r.T.Helper()
	if got := r.awaitFound("n1"); !strings.Contains(got, want) {
		r.T.Errorf("got %q, want %q in it", got, want)
	}
}

// switchToFound runs the commands of the alert about n1, and checks that the task has that data.
func (r searchRig) switchToFound() {
	r.T.Helper()
	_, advice, _ := strings.Cut(r.awaitFound("n1"), "run: orch ")
	for command := range strings.SplitSeq(advice, " && orch ") {
		r.must(command)
	}

	r.awaitTask("shop-db", 1)
	r.awaitFound()
	if got := r.read(1, "shop_data"); got != "old" {
		r.T.Errorf("got the data %q after %q, want the data that was found", got, advice)
	}
}

func TestFoundDataOutlastsARefusedCopy(t *testing.T) {
	for _, copies := range []string{"0", "2"} {
		withSearch(t, "then copies "+copies, func(_ *testing.T, r searchRig) {
			r.leave(1)
			r.must("volume create shop_data --node n0")
			r.must(searchRun + "--copies 2 db")
			r.write(0, "shop_data", "new")
			r.Pass(2 * time.Minute)
			r.awaitFound("n1")

			r.must("update shop-db --copies " + copies)
			r.Pass(2 * time.Minute)
			r.switchToFound()
		})
	}
}

func TestFoundDataAndWhatForbidsIt(t *testing.T) {
	withSearch(t, "constraint", func(_ *testing.T, r searchRig) {
		r.leave(1)
		r.must("volume create shop_data --node n0")
		r.must(searchRun + "--constraint node.hostname!=n1 db")
		r.wantFoundWith("!=n1")

		r.must("stop shop-db")
		r.must("move shop-db.0 n1 --dry-run", "!=n1")
	})

	withSearch(t, "token", func(t *testing.T, r searchRig) {
		r.leave(1)
		r.Kill(r.Nodes[1])
		r.Pass(time.Minute)
		job := searchJob()
		job.Labels = map[string]string{api.LabelProject: "shop"}
		ctx := api.WithCaller(t.Context(), api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}})
		_, err := r.Nodes[2].Agent.Submit(ctx, job, api.WriteOptions{})
		testkit.Must(t, err)
		r.Pass(time.Minute)
		r.Nodes[1].Start()
		r.wantFoundWith("token ci")

		r.run("move shop-db.0 n1 --without-data").Want(t, exit.Refused, "token ci")
		r.must("stop shop-db")
		r.run("move shop-db.0 n1").Want(t, exit.Refused, "token ci")
		r.must("restart shop-db")

		r.must("update shop-db -e BY=admin")
		r.switchToFound()
	})

	withSearch(t, "no task", func(_ *testing.T, r searchRig) {
		r.leave(1)
		r.must("volume create shop_data --node n0")
		r.wantFoundWith("deploy a job")
	})

	withSearch(t, "no choice yet", func(t *testing.T, r searchRig) {
		r.leave(0, 1)
		r.run(searchRun+"db").Want(t, exit.Waiting)
		r.run("move shop-db.0 n1").Want(t, exit.Refused, "orch volume create shop_data")
	})

	withSearch(t, "writer", func(t *testing.T, r searchRig) {
		r.leave(1)
		writer := peertest.ForeignContainer{Name: "olddb", Image: "db", Mounts: searchJob().Volumes}
		testkit.Must(t, r.Nodes[1].Volumes.RunForeign(writer))
		r.run(searchRun+"db").Want(t, exit.Waiting)

		r.run("move shop-db.0 n0 --timeout 25s").Want(t, exit.Waiting, "olddb")

		r.Nodes[1].Volumes.RemoveForeign("olddb")
		r.Pass(time.Minute)
		r.awaitTask("shop-db", 0)
	})
}

func TestFoundDataIsNamedByVolumeCommands(t *testing.T) {
	withSearch(t, "create and rm", func(t *testing.T, r searchRig) {
		r.leave(1)
		r.must("volume create shop_data", "orch volume rm shop_data && orch volume create shop_data --node n1")
		r.awaitFound("n1")
		r.run("volume rm shop_data --node n1").Want(t, exit.NotFound, "docker volume rm shop_data")

		r.must("volume rm shop_data")
		r.must("volume create shop_data --node n1")
		r.must(searchRun + "db")
		r.awaitTask("shop-db", 1)
	})
}
