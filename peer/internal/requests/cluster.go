package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/identity"
)

// Cluster describes the cluster, see api.Service.
func (p *Requests) Cluster(context.Context) (api.Cluster, error) {
	w := p.World()
	v := p.viewOf(w)
	c := api.Cluster{
		ID: p.Config.Secret.ClusterID(), Nodes: api.NodeCount{Known: v.Known, Alive: v.Alive}, Isolated: v.Isolated, Synced: v.Synced,
		Profile: string(p.Config.Profile), Versions: map[string]int{}, Alarms: []api.Alarm{}, Ready: w.NotReady == nil, Jobs: len(w.CurrentJobs()),
	}
	for _, n := range w.Nodes {
		if n.Alive && n.Version != "" {
			c.Versions[n.Version]++
		}
	}
	if v.Isolated {
		c.Alarms = append(c.Alarms, api.Alarm{Code: "isolated", Detail: fmt.Sprintf("node %s knows %d other nodes and sees none of them", p.Config.Name, v.Known-1)})
	}
	c.Alarms = append(c.Alarms, p.alarms(w)...)
	for _, id := range slices.Sorted(maps.Keys(w.Nodes)) {
		c.Alarms = append(c.Alarms, status.Alarms(w, w.Nodes[id])...)
	}
	return c, nil
}

// alarms returns the alarms of this node itself.
func (p *Requests) alarms(w *world.World) []api.Alarm {
	p.Lock()
	defer p.Unlock()
	var out []api.Alarm
	raise := func(code, format string, args ...any) {
		out = append(out, api.Alarm{Code: code, Detail: fmt.Sprintf(format, args...)})
	}
	if why := w.NotReady; why != nil {
		raise("not_ready", "node %s is not ready: %s", p.Config.Name, why)
	}
	if off := p.Core.ClockOff(); off > record.ClockLimit {
		raise("clock_off", "the clock of node %s is %s off from the other nodes'", p.Config.Name, off.Round(time.Second))
	}
	for _, a := range p.Membership.VersionConflicts() {
		raise("versions", "%v", a)
	}
	for _, why := range status.Unreadable(w) {
		raise("unreadable", "node %s %s", p.Config.Name, why)
	}
	if since := p.Replica.FullSince(); !since.IsZero() {
		raise("table_full", "the table of node %s is full, and it has refused records: orch rm removes jobs that are not needed", p.Config.Name)
	}
	if p.Membership.Isolated() && p.Membership.Strangers() {
		raise("other_secret", "node %s is alone, and the nodes that it knows have another secret: give it the new one with orch join PEER", p.Config.Name)
	}
	for name := range p.Drivers {
		if why := p.Core.Fault(name); why != "" {
			raise("driver", "node %s cannot use its driver %s: %s", p.Config.Name, name, why)
		}
	}
	slices.SortFunc(out, func(a, b api.Alarm) int { return cmp.Compare(a.Code+a.Detail, b.Code+b.Detail) })
	if p.AsideLeft > 0 {
		raise("set_aside", "node %s set aside %s that the others did not know: orch recover lists and restores them", p.Config.Name, plural(p.AsideLeft, "job"))
	}
	return out
}

// JoinCluster makes this node a member of the cluster of a token, see api.Service. If that is not
// the cluster it is in, Config.Move replaces this node by another.
func (p *Requests) JoinCluster(ctx context.Context, j api.Joining) (api.Joined, error) {
	secret, err := checkJoining(j)
	if err != nil {
		return api.Joined{}, err
	}
	if j.Token == "" {
		return p.rejoin(ctx, j)
	}
	if secret != p.Config.Secret {
		if err := p.Unbound(); err != nil && secret.ClusterID() != p.Config.Secret.ClusterID() {
			return api.Joined{}, err
		}
		if p.Config.Move == nil {
			return api.Joined{}, api.Errorf(api.NotSupported, "this program cannot change the cluster of node %s while it runs", p.Config.Name)
		}
		return p.Config.Move(ctx, secret, j)
	}
	already := p.Ready(ctx) == nil
	p.checkKey(j.Peers)
	p.Membership.Call(j.Peers)
	if err := p.AwaitReady(ctx, j.Within()); err != nil {
		return api.Joined{}, err
	}
	c, err := p.Cluster(ctx)
	return api.Joined{Already: already, Cluster: c}, err
}

// rejoin has a member meet its own cluster at other addresses than those it knows.
func (p *Requests) rejoin(ctx context.Context, j api.Joining) (api.Joined, error) {
	if p.View().Known <= 1 {
		e := api.Errorf(api.Invalid, "node %s knows no other member, so it needs a token to join", p.Config.Name)
		e.Fields = []api.FieldError{{Pointer: "#/token", Detail: "is needed"}}
		return api.Joined{}, e
	}
	if err := p.IfCloned(); err != nil {
		return api.Joined{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, j.Within())
	defer cancel()
	switch err := p.Membership.Join(ctx, j.Peers); {
	case errors.Is(err, presence.ErrWrongToken):
		return api.Joined{}, api.Errorf(api.WrongToken, "the nodes at %s do not have the secret of node %s", strings.Join(j.Peers, ", "), p.Config.Name).
			WithHint("give the token that orch token prints there, with --token-file")
	case err != nil:
		return api.Joined{}, api.Errorf(api.JoinFailed, "%v", err)
	}
	if err := p.AwaitReady(ctx, j.Within()); err != nil {
		return api.Joined{}, err
	}
	c, err := p.Cluster(ctx)
	return api.Joined{Already: true, Cluster: c}, err
}

// checkKey has a node that is the only member of its cluster find out whether it is a clone, before it meets peers that have its
// secret. They have that from a clone of its data directory, or it from theirs.
func (p *Requests) checkKey(peers []string) {
	p.Lock()
	defer p.Unlock()
	if is, _ := p.Core.Standing(); is != members.Clone && len(peers) > 0 && p.Core.Alone() {
		p.Core.Check(peers, time.Now())
		p.Membership.SetStanding(members.Checking)
	}
}

// checkJoining checks a request to join, and returns the secret in its token, if it has one. No error
// contains the token.
func checkJoining(j api.Joining) (identity.Secret, error) {
	if err := j.Validate(); err != nil {
		return identity.Secret{}, err
	}
	e := api.Errorf(api.Invalid, "the request to join is not valid")
	secret, err := identity.ParseToken(j.Token)
	if err != nil && j.Token != "" {
		e.Fields = append(e.Fields, api.FieldError{Pointer: "#/token", Detail: err.Error()})
	}
	for i, addr := range j.Peers {
		if err := presence.CheckAddress(addr); err != nil {
			e.Fields = append(e.Fields, api.FieldError{Pointer: fmt.Sprintf("#/peers/%d", i), Detail: err.Error()})
		}
	}
	if len(e.Fields) > 0 {
		return secret, e
	}
	return secret, nil
}

// Unbound returns nil if nothing would be lost with this node's cluster: the node is the only
// member, and the cluster never had a job. Otherwise the error says what would be lost. It may also
// be called after Run.
func (p *Requests) Unbound() error {
	nodes, jobs, removed := 0, 0, 0
	for _, v := range p.World().Nodes {
		if !v.Left {
			nodes++
		}
	}
	p.Replica.Range("j/", func(r gossip.Record) bool {
		if r.Removed {
			removed++
		} else {
			jobs++
		}
		return true
	})
	_, lost := p.Config.Dir.Lost()
	if nodes <= 1 && jobs+removed == 0 && !lost {
		return nil
	}
	had := plural(jobs, "job")
	if lost {
		had += ", but its table was damaged or lost"
	} else if jobs == 0 && removed > 0 {
		had += ", but it had some"
	}
	return api.Errorf(api.OtherCluster, "this node belongs to cluster %s (%s, %s)", p.Config.Secret.ClusterID(), plural(nodes, "node"), had).
		WithHint("orch leave first: two clusters are never merged")
}

func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// AwaitReady waits until this node is ready. If that takes longer than within, it returns why the
// node is not ready. A clone fails at once.
func (p *Requests) AwaitReady(ctx context.Context, within time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		err := p.Ready(ctx)
		if err == nil {
			return nil
		}
		if cloned := p.IfCloned(); cloned != nil {
			return cloned
		}
		select {
		case <-ctx.Done():
			return err
		case <-p.Ctx.Done():
			return errors.New("the node is stopping")
		case <-tick.C:
		}
	}
}
