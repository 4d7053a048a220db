package requests

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/identity"
)

// Cluster describes the cluster, see api.Service.
func (rq *Requests) Cluster(context.Context) (api.Cluster, error) {
	w := rq.state.View()
	v := rq.state.Visible(w)
	c := api.Cluster{
		ID: rq.cfg.Secret.ClusterID(), Nodes: api.NodeCount{Known: v.Known, Alive: v.Alive}, Isolated: v.Isolated, Synced: v.Synced,
		Profile: string(rq.cfg.Profile), Versions: map[string]int{},
		Alarms: rq.parts.Monitor.ClusterAlarms(w, v), Ready: w.NotReady == nil, Jobs: len(w.CurrentJobs()),
	}
	for _, n := range w.Nodes {
		if n.Alive && n.Version != "" {
			c.Versions[n.Version]++
		}
	}

	issuer, err := rq.cfg.Secret.Issuer()
	if err != nil {
		return c, err
	}
	c.CA = string(issuer.Root())
	return c, nil
}

// JoinCluster makes this node a member of the cluster of a token, see api.Service. If that is not
// the cluster it is in, Config.Move replaces this node by another.
func (rq *Requests) JoinCluster(ctx context.Context, j api.Joining) (api.Joined, error) {
	secret, err := checkJoining(j)
	if err != nil {
		return api.Joined{}, err
	}
	if j.Token == "" {
		return rq.rejoin(ctx, j)
	}
	if secret != rq.cfg.Secret {
		if err := rq.Unbound(); err != nil && secret.ClusterID() != rq.cfg.Secret.ClusterID() {
			return api.Joined{}, err
		}
		if rq.cfg.Move == nil {
			return api.Joined{}, api.Errorf(api.NotSupported,
				"this binary cannot move node %s to another cluster while the node is running", rq.cfg.Name)
		}
		return rq.cfg.Move(ctx, secret, j)
	}

	defer rq.state.AllowReadmission()()
	ctx, cancel := context.WithTimeout(ctx, j.Within())
	defer cancel()
	already, readmissions := rq.Ready(ctx) == nil, rq.readmissions()
	rq.checkKey(j.Peers)
	rq.state.Membership.AddSeeds(j.Peers)

	// A member may have been banned without knowing it. If the peers do not answer now, it keeps calling them.
	if already && rq.View().Known > 1 && rq.state.Membership.Join(ctx, j.Peers) == nil && !rq.state.AwaitSyncs(ctx) {
		return api.Joined{}, errNotSynced(j.Peers)
	}
	if err := rq.awaitJoined(ctx, j); err != nil {
		return api.Joined{}, err
	}
	c, err := rq.Cluster(ctx)
	return api.Joined{Already: already && rq.readmissions() == readmissions, Cluster: c}, err
}

// readmissions returns how often a ban of this node has been lifted.
func (rq *Requests) readmissions() uint64 {
	removal, _ := rq.state.Table.Get(record.RemovalKey(rq.state.ID))
	return removal.Stamp.Major
}

// awaitJoined waits until this node is ready after a request to join.
func (rq *Requests) awaitJoined(ctx context.Context, j api.Joining) error {
	err := rq.AwaitReady(ctx, j.Within())
	if err != nil && rq.state.IsBanned(rq.state.ID) {
		return errNotSynced(j.Peers) // err would only advise to run orch join
	}
	return err
}

func errNotSynced(peers []string) error {
	return api.Errorf(api.JoinFailed, "timed out syncing with the cluster at %s", strings.Join(peers, ", ")).
		WithHint("check that orch is running there, and that its ports are open, by default 7071 (TCP and UDP) and 7072 (TCP)")
}

// rejoin has a member contact its own cluster at other addresses than those that it knows. It needs no token.
func (rq *Requests) rejoin(ctx context.Context, j api.Joining) (api.Joined, error) {
	if rq.View().Known <= 1 && !rq.state.IsBanned(rq.state.ID) {
		e := api.Errorf(api.Invalid, "node %s knows no other nodes, so joining requires a token", rq.cfg.Name)
		e.Fields = []api.FieldError{{Pointer: "#/token", Detail: "is required"}}
		return api.Joined{}, e
	}
	if err := rq.state.CloneError(); err != nil {
		return api.Joined{}, err
	}

	defer rq.state.AllowReadmission()()
	readmissions := rq.readmissions()
	ctx, cancel := context.WithTimeout(ctx, j.Within())
	defer cancel()
	switch err := rq.state.Membership.Join(ctx, j.Peers); {
	case errors.Is(err, presence.ErrWrongToken):
		return api.Joined{}, api.Errorf(api.WrongToken, "the nodes at %s do not share the cluster secret of node %s", strings.Join(j.Peers, ", "),
			rq.cfg.Name).
			WithHint("pass their join token with --token-file; to print the token, run on one of those nodes: orch token")
	case err != nil:
		return api.Joined{}, api.Errorf(api.JoinFailed, "%v", err)
	}
	if err := rq.awaitJoined(ctx, j); err != nil {
		return api.Joined{}, err
	}
	if !rq.state.AwaitSyncs(ctx) {
		return api.Joined{}, errNotSynced(j.Peers)
	}
	c, err := rq.Cluster(ctx)
	return api.Joined{Already: rq.readmissions() == readmissions, Cluster: c}, err
}

// checkKey has a node that is the only member of its cluster find out whether it is a clone, before it meets peers that have its
// secret. They have that from a clone of its data directory, or it from theirs.
func (rq *Requests) checkKey(peers []string) {
	rq.state.Update(func(c *core.Core) {
		if is, _ := c.CloneCheck.Status(); is != members.Clone && len(peers) > 0 && c.Table.Alone() {
			c.CloneCheck.Begin(peers, time.Now())
			rq.state.Membership.SetCloneStatus(members.Checking)
		}
	})
}

// checkJoining checks a request to join, and returns the secret in its token, if it has one. No error
// contains the token.
func checkJoining(j api.Joining) (identity.Secret, error) {
	if err := j.Validate(); err != nil {
		return identity.Secret{}, err
	}
	e := api.Errorf(api.Invalid, "invalid join request")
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
func (rq *Requests) Unbound() error {
	nodes := 0
	jobs := 0
	removed := 0
	for _, v := range rq.state.View().Nodes {
		if !v.Left {
			nodes++
		}
	}
	rq.state.Table.Range(record.JobPrefix, func(r gossip.Record) bool {
		if r.Removed {
			removed++
		} else {
			jobs++
		}
		return true
	})
	_, lost := rq.cfg.Dir.Lost()
	if nodes <= 1 && jobs+removed == 0 && !lost {
		return nil
	}
	had := plural(jobs, "job")
	if lost {
		had += ", but its cluster state was damaged or lost"
	} else if jobs == 0 && removed > 0 {
		had += ", but it had jobs before"
	}

	hint := "clusters cannot be merged; first run: orch leave"
	if nodes <= 1 && jobs > 0 {
		hint += "; leaving deletes this cluster's jobs and secrets, so save them beforehand: orch cluster backup FILE"
	}
	return api.Errorf(api.OtherCluster, "this node belongs to cluster %s (%s, %s)", rq.cfg.Secret.ClusterID(), plural(nodes, "node"), had).
		WithHint("%s", hint)
}

func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// AwaitReady waits until this node is ready. If that takes longer than within, it returns why the
// node is not ready. A clone fails at once.
func (rq *Requests) AwaitReady(ctx context.Context, within time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		err := rq.Ready(ctx)
		if err == nil {
			return nil
		}
		if cloned := rq.state.CloneError(); cloned != nil {
			return cloned
		}
		select {
		case <-ctx.Done():
			return err
		case <-rq.state.Ctx.Done():
			return errors.New("the node is stopping")
		case <-tick.C:
		}
	}
}
