package docker_test

import (
	"context"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime/util/timing"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// The second version listens like the first, and has no health check, but answers the visitors' path with 500.
func TestDockerAtomicNoticesErrors(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 5*rig.Patience)
	n := newInternet(ctx, t, 90*24*time.Hour)
	a, b := n.machines[0], n.machines[1]
	deploy := func(program, flags string) string {
		file := `{name: shop, services: {web: {image: "tiny:1", pull_policy: never, command: ` + program + ` 8080, ` +
			`x-orch-domains: ["shop.lan:8080,http,allow=all"], deploy: {update_config: {monitor: 1s}}}}}`
		return a.Types(ctx, "echo '"+file+"' | orch deploy -f - "+flags+" 2>&1; echo exit code $?").Stdout
	}
	deploy("site", "")

	visiting, stop := context.WithCancel(ctx)
	var visitor sync.WaitGroup
	defer visitor.Wait()
	defer stop()
	client := n.client(b, false)
	visitor.Go(func() {
		for timing.Sleep(visiting, 50*time.Millisecond) {
			_, _, _ = browse(visiting, client, "http://shop.lan/500") // the deploy judges the responses
		}
	})

	for _, step := range []struct{ flags, want string }{
		{"--atomic", `(?s)error: the new version of shop-web answered.*\(rollback to 1\).*exit code 6`},
		{"", `(?s)warning: the new version of shop-web answered.*exit code 0`},
	} {
		if got := deploy("serve", step.flags); !regexp.MustCompile(step.want).MatchString(got) {
			t.Errorf("deploy %s: got\n%s\nwant %s", step.flags, got, step.want)
		}
	}
}
