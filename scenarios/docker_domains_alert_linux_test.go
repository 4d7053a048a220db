package scenarios_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

// The task of a site hangs, and its clients give up. A machine that gets none of their requests tells of it.
func TestDockerAlertOfFailingDomain(t *testing.T) {
	idle := parallelLong(t)
	const judged = 5 * time.Minute
	ctx := deadline(t, judged+5*patience)
	n := newInternet(ctx, t, 90*24*time.Hour)
	a, b := n.machines[0], n.machines[1]
	n.resolve(shopName, a)
	a.types(ctx, "orch run -d --pull never --name shop --domain "+shopName+":8080 tiny:1 site 8080")
	n.awaitCertificate(ctx, shopURL, "", a)
	idle()
	client := n.client(a, false)
	client.Timeout = 5 * time.Second
	eventually(ctx, t, "the domain fails", judged, func(ctx context.Context) error {
		_, _, _ = browse(ctx, client, shopURL+"?wait=10s") // it is meant to fail
		if got := b.types(ctx, "orch domain ls").stdout; !strings.Contains(got, "failing") {
			return fmt.Errorf("orch domain ls says %q", got)
		}
		return nil
	})
	if got, want := b.types(ctx, "orch status -o name || true").stdout, "domain_failing/shop"; !strings.Contains(got, want) {
		t.Errorf("got the alerts %q, want %q", got, want)
	}
}
