package monitor

import (
	"context"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

const ScreenAlerts = screenAlerts

// ProxyUI serves the dashboard of node on loopback until ctx ends.
func ProxyUI(ctx context.Context, env *console.Env, node *rest.Client) error {
	u := &uiCommand{env: env}
	return u.proxy(ctx, failoverDialer{node}, "")
}
