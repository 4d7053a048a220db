package network

import (
	"cmp"
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/change"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/network/requestlog"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// setRequestLog tells the request log its mode in w, and the projects of the jobs.
func (n *Network) setRequestLog(w *world.World) {
	jobs := w.Index.Jobs
	n.requestLog.Set(w.Index.RequestLog.Settings().Mode, func(name string) string {
		if job := jobs.Get(name); job != nil {
			return job.Spec.Labels[api.LabelProject]
		}
		return ""
	})
}

// ReadRequestLog calls each with the requests that this node has served, as far as req selects them.
func (n *Network) ReadRequestLog(ctx context.Context, req rpc.RequestLogRequest, each func(api.LogLine) error) error {
	return n.requestLog.Read(ctx, requestlog.Query{LogOptions: req.Options, Names: req.Names, Node: n.cfg.Name}, each)
}

// RequestLogSettings returns the settings of the request log, see api.RequestLogger.
func (n *Network) RequestLogSettings(context.Context) (api.RequestLogSettings, error) {
	if err := n.state.Ready(); err != nil {
		return api.RequestLogSettings{}, err
	}
	return n.state.View().Index.RequestLog.Settings(), nil
}

// SetRequestLogSettings replaces the settings of the request log, see api.RequestLogger.
func (n *Network) SetRequestLogSettings(ctx context.Context, s api.RequestLogSettings) (api.RequestLogSettings, error) {
	if err := cmp.Or(s.Validate(), n.state.Ready()); err != nil {
		return api.RequestLogSettings{}, err
	}
	next := func(c *core.Core, now time.Time) (*gossip.Record, error) {
		r, err := change.RequestLog(c.World(now), s, core.NewWriter(n.state.ID, n.state.Boot)).Record(now)
		return &r, err
	}
	if err := n.state.WriteSetting(ctx, record.RequestLogKey, "the request log configuration", next); err != nil {
		return api.RequestLogSettings{}, err
	}
	return n.RequestLogSettings(ctx)
}
