package docker_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// The task of a site hangs, and its clients give up. A machine that gets none of their requests tells of it.
func TestDockerAlertOfFailingDomain(t *testing.T) {
	idle := rig.ParallelLong(t)
	const judged = 5 * time.Minute
	ctx := rig.Deadline(t, judged+5*rig.Patience)
	n := newInternet(ctx, t, 90*24*time.Hour)
	a, b := n.machines[0], n.machines[1]
	n.resolve(shopName, a)
	a.Types(ctx, "orch run -d --pull never --name shop --domain "+shopName+":8080 tiny:1 site 8080")
	n.awaitCertificate(ctx, shopURL, "", a)
	idle()
	client := n.client(a, false)
	client.Timeout = 5 * time.Second
	rig.Eventually(ctx, t, "the domain fails", judged, func(ctx context.Context) error {
		_, _, _ = browse(ctx, client, shopURL+"?wait=10s") // it is meant to fail
		if got := b.Types(ctx, "orch domain ls").Stdout; !strings.Contains(got, "failing") {
			return fmt.Errorf("orch domain ls says %q", got)
		}
		return nil
	})
	if got, want := b.Types(ctx, "orch status -o name || true").Stdout, "domain_failing/shop"; !strings.Contains(got, want) {
		t.Errorf("got the alerts %q, want %q", got, want)
	}
}
