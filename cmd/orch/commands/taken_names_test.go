package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestWarningOfATakenName(t *testing.T) {
	withReleases(t, 1, "", func(t *testing.T, r *releaseRig) {
		const run = "run -d --pull never --project "
		r.do(run+"shop --name shop-db app:1", exit.Done)
		r.Pass(time.Second)
		r.do(run+"infra --name infra-pg --network shared --network-alias db app:1", exit.Done)
		r.do(run+"wiki --name wiki-app --network shared app:1", exit.Done)

		r.do("update -d shop-db --network shared", exit.Done, "job shop-db takes the name db from job infra-pg")
		if got := r.do("update -d shop-db -e A=1", exit.Done).Err; strings.Contains(got, "takes the name") {
			t.Errorf("got %q, want no second warning", got)
		}
		r.do("update -d shop-db --network-alias infra_pg_1", exit.Done, "takes the name infra_pg_1 from job infra-pg")
	})
}
