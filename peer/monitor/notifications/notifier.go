// Package notifications executes what package core/notifications decides, and implements [api.Notifier].
//
// It logs receivers by name, and never by URL.
package notifications

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/notifications"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/monitor/notifications/webhook"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	fastSpeedup = 6 // by how much the profile fast divides the times
	maxCallers  = 3 // how many nodes call a receiver in one attempt

	testLimit = webhook.Timeout + 2*time.Second // for all callers of a test together; less than a client waits
)

// A Notifier tells receivers of the alerts of one node.
type Notifier struct {
	state  *state.State
	alerts func(context.Context) ([]api.Alert, error)
	times  notifications.Times
	client *webhook.Client

	mu     sync.Mutex // guards sender; it is taken before the lock of the core
	sender *notifications.Sender
}

// New returns the notifier of the node with that state, and registers its RPC handlers. Alerts is the node's
// [api.Service.Alerts].
func New(s *state.State, alerts func(context.Context) ([]api.Alert, error)) *Notifier {
	times := notifications.DefaultTimes(1)
	if s.Config.Profile == presence.ProfileFast {
		times = notifications.DefaultTimes(fastSpeedup)
	}
	n := &Notifier{
		state: s, alerts: alerts, times: times, client: webhook.NewClient(s.Config.Version.Version, s.Config.Webhooks),
		sender: notifications.NewSender(times, core.NewWriter(s.ID, s.Boot)),
	}
	rpc.Notifies.Handle(s.RPC, func(context.Context, rpc.Empty) (rpc.NotifiesResponse, error) {
		return rpc.NotifiesResponse{Readiness: n.readiness()}, nil
	})
	rpc.CallReceiver.Handle(s.RPC, n.serveCall)
	return n
}

func (n *Notifier) readiness() notifications.Readiness {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sender.Readiness(time.Now())
}

// Run watches the alerts and, if it is up to this node, calls the receivers. It returns nil when ctx has ended, and the calls too.
func (n *Notifier) Run(ctx context.Context) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	tick := timing.NewTicker(n.times.Poll)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C():
		}
		if !n.state.Get(func(c *core.Core) bool { return c.Table.HasNotifications() }) {
			continue
		}
		for _, send := range n.poll(ctx) {
			calls.Go(func() { n.send(ctx, send) })
		}
	}
}

// poll looks at the alerts once, and returns the calls to make.
func (n *Notifier) poll(ctx context.Context) []notifications.Send {
	w := n.state.View()
	if w.CheckReady() != nil {
		return nil
	}
	on := false
	for _, r := range w.Index.SortedReceivers() {
		on = on || !r.Disabled
	}
	var alerts []api.Alert
	first := false
	if on {
		first = notifications.IsFirst(w.Self, n.readiness(), notifications.Ranks(w), func(id api.NodeID) notifications.Readiness {
			resp, _ := rpc.Notifies.Call(ctx, n.state.RPC, id, rpc.Empty{}) // a node that does not answer is idle
			return resp.Readiness
		})
		var err error
		alerts, err = n.alerts(ctx)
		if err != nil || ctx.Err() != nil {
			return nil
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	w = n.state.View()
	if on { // the other nodes may have taken seconds to answer
		n.sender.Observe(w, alerts)
	}
	defer n.store()
	return n.sender.Step(w, first)
}

// store puts the sender's records into the table. It does not wait for the disk, which may be full. The caller holds n.mu.
func (n *Notifier) store() {
	var recs []gossip.Record
	var err error
	for _, d := range n.sender.Unstored() {
		r, failed := d.Record(time.Now())
		recs, err = append(recs, r), errors.Join(err, failed)
	}
	if err == nil && len(recs) > 0 {
		_, err = n.state.Table.Post(0, recs...)
	}
	if err != nil {
		n.state.Log.WithError(err).Debug("failed to record sent notifications in the cluster state")
	}
}

// send makes one call for the sender, and hands it the result.
func (n *Notifier) send(ctx context.Context, send notifications.Send) {
	result := n.call(ctx, n.state.View(), send)
	log := n.state.Log.WithField("receiver", send.Receiver.Name).WithField("from", result.Node)
	switch {
	case result.Error != "" && ctx.Err() != nil:
		return // the node stops, and the receiver is not at fault
	case result.Rejected && send.Failures == 0:
		log.WithField("error", result.Error).WithField("alerts", len(send.Items)).Warn("a receiver has rejected a notification")
	case result.Error != "" && send.Failures == 0:
		log.WithField("error", result.Error).Warn("failed to notify a receiver; retrying until it succeeds")
	case result.Error == "" && (send.Items != nil || send.Failures > 0):
		log.WithField("alerts", len(send.Items)).Info("a receiver has accepted a notification")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sender.Done(n.state.View(), send, result)
	n.store()
}

// call has nodes call a receiver, one after another, until it has taken the message from one.
func (n *Notifier) call(ctx context.Context, w *world.World, send notifications.Send) (result notifications.Result) {
	req := rpc.CallReceiverRequest{
		Receiver: send.Receiver.Name, Incarnation: send.Receiver.Stamp.Major, Items: send.Items, Others: send.Others,
	}
	callers := 0
	for _, id := range notifications.Route(w, send) {
		resp, err := rpc.CallReceiver.Allow(webhook.Timeout).Call(ctx, n.state.RPC, id, req)
		if err != nil && id != w.Self {
			continue // it is gone
		} else if err != nil {
			resp.Failure = err.Error()
		}
		if resp.Failure == "" {
			return notifications.Result{Node: w.NameOf(id)}
		}
		if resp.TooMany {
			return notifications.Result{
				Node: w.NameOf(id), Error: resp.Failure, Rejected: resp.Rejected, Pause: resp.Pause, Unanswered: resp.Unanswered,
			}
		}
		callers++
		if callers == 1 {
			result = notifications.Result{Node: w.NameOf(id), Error: resp.Failure}
		}
		if callers == maxCallers {
			break
		}
	}
	return result
}

// serveCall calls a receiver from this node.
func (n *Notifier) serveCall(ctx context.Context, req rpc.CallReceiverRequest) (resp rpc.CallReceiverResponse, _ error) {
	r := n.state.Get(func(c *core.Core) *record.Receiver { return c.Table.Receiver(req.Receiver) })
	if r == nil || r.Stamp.Major != req.Incarnation {
		return resp, status.ReceiverNotFound(req.Receiver)
	}
	url, err := n.state.ReceiverURL(r)
	if err == nil {
		cfg := &n.state.Config
		m := webhook.Message{
			Cluster: cfg.Secret.ClusterID(), ClusterName: r.ClusterName, Node: cfg.Name, Items: req.Items, Others: req.Others,
		}
		err = n.client.Send(ctx, url, r.Format, m)
	}
	if err != nil {
		resp.Failure = err.Error()
	}
	if final, ok := errors.AsType[*webhook.FinalError](err); ok {
		resp.TooMany = true
		resp.Rejected = final.Rejected
		resp.Pause = final.Pause
		resp.Unanswered = final.Unanswered
	}
	return resp, nil
}
