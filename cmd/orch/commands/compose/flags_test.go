package compose_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// withOneOff returns a cluster in which a one-off command of db runs.
func withOneOff() *cluster {
	c := running()
	c.with("db-run-ab12", api.JobRunning, 1).Labels["orch.one-off"] = "true"
	return c
}

func TestFlagsWorkOrAreRefused(t *testing.T) {
	enterShop(t)
	for _, want := range []struct {
		call
		lines, says string
	}{
		{call{untidy, "kill --remove-orphans", ""}, "stop --stop-timeout=0s shop-db shop-old", ""},
		{call{running, "start --wait db", ""}, "wait shop-db", ""},
		{call{running, "rm -fsv db", ""}, "rm shop-db; volume rm shop-db_cache", "Removed volume shop-db_cache"},
		{call{running, "rm -fv", ""}, "", "No stopped services to remove"},
		{call{removed, "rm -fv", ""}, "volume rm shop-db_cache", "Removed volume shop-db_cache"},
		{call{withOneOff, "cp f db:/app", ""}, "cp -- f shop-db:/app", ""},
		{call{withOneOff, "cp --all f db:/app", ""}, "cp -- f shop-db:/app; cp -- f shop-db-run-ab12:/app", ""},
		{call{running, "up -dV --no-recreate", ""}, "", "--no-recreate cannot be used with"},
		{call{running, "run -d --rm web", ""}, "", "--rm with -d is not supported"},
		{call{running, "build --push --sbom=true", ""}, "", "--push with --sbom is not supported"},
	} {
		if lines, _, said := want.run(t); lines != want.lines || !strings.Contains(said, want.says) {
			t.Errorf("%s:\ngot  %q and %q\nwant %q and %q", want.line, lines, said, want.lines, want.says)
		}
	}
}
