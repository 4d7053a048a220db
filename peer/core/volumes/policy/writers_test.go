package policy_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/runtime"
)

func TestAdviceForAnotherWriter(t *testing.T) {
	spec := api.Job{Image: "postgres:17"}
	anonymous := []api.Volume{{Type: "volume", Source: strings.Repeat("0", 64), Target: "/pg/data"}}
	for want, writer := range map[string]runtime.ForeignWriter{
		"run on m1: docker stop pg":               {},
		"docker update --restart no pg":           {Stopped: true, Restarts: true},
		"docker service rm shop_db":               {SwarmService: "shop_db"},
		"-v " + anonymous[0].Source + ":/pg/data": {Mounts: anonymous},
		"docker create --volumes-from pg":         {Mounts: anonymous, AutoRemove: true},
	} {
		writer.Name = "pg"
		writer.Images = []string{"docker.io/library/postgres:16@sha256:" + strings.Repeat("1", 64)}
		search := policy.WriterSearch{Node: "m1", Writers: []runtime.ForeignWriter{{Name: "backup", Images: []string{"me/postgres"}}, writer}}
		if got := search.WhyWait(&spec).String(); !strings.Contains(got, want) || strings.Contains(got, "%!") {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}

func TestFailedServiceStartsColdOnlyAfterAChange(t *testing.T) {
	job := &record.Job{Spec: api.NewJob(), UpdatedAt: time.Unix(1000, 0)}
	job.Spec.Volumes = []api.Volume{{Type: "volume", Source: "pg", Target: "/pg"}}
	for failedAt, want := range map[int64]bool{900: true, 1100: false} {
		previous := &record.Assignment{State: api.Failed, FinishedAt: time.Unix(failedAt, 0)}
		if got := policy.IsColdStart(job, previous); got != want {
			t.Errorf("failed at %d: got %t, want %t", failedAt, got, want)
		}
	}
}
