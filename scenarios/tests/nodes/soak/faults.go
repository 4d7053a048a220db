package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// backIn is how long a node may take to be ready after its fault has been undone.
const backIn = time.Minute

// An injector injects faults into the nodes of a lab, and undoes them.
type injector struct {
	lab   *lab.Lab
	nodes []*lab.Node
	wl    *workload
	agree func(context.Context) error // returns nil once all nodes agree on all jobs

	locks []sync.Mutex // one for each node, which has one fault at a time

	mu     sync.Mutex               // guards what follows
	faults map[*lab.Node]Kind       // the present fault of each node
	ids    map[api.NodeID]*lab.Node // including earlier ids: a wiped node gets a new one

	partitions []*partition // all cuts so far, except those of single links
}

func newInjector(l *lab.Lab, wl *workload, agree func(context.Context) error) *injector {
	inj := &injector{lab: l, nodes: l.Nodes(), wl: wl, agree: agree, faults: map[*lab.Node]Kind{}, ids: map[api.NodeID]*lab.Node{}}
	inj.locks = make([]sync.Mutex, len(inj.nodes))
	inj.learn()
	return inj
}

// learn notes the present ids of the nodes.
func (inj *injector) learn() {
	inj.mu.Lock()
	defer inj.mu.Unlock()
	for _, n := range inj.nodes {
		if id := n.ID(); id != "" {
			inj.ids[id] = n
		}
	}
}

// cause returns the present fault of the node with that id, or "".
func (inj *injector) cause(id api.NodeID) Kind {
	inj.mu.Lock()
	defer inj.mu.Unlock()
	return inj.faults[inj.ids[id]]
}

// offers sets the resources that each node offers, under all ids that it ever had.
func (inj *injector) offers(to map[api.NodeID]api.Resources) {
	inj.mu.Lock()
	defer inj.mu.Unlock()
	for id, n := range inj.ids {
		to[id] = n.Offers
	}
}

// execute begins each step at its time, and returns when all are undone.
func (inj *injector) execute(ctx context.Context, steps []Step) error {
	began := time.Now()
	g, ctx := errgroup.WithContext(ctx)
	for _, s := range steps {
		g.Go(func() error {
			if err := lab.Pause(ctx, s.At-time.Since(began)); err != nil {
				return err
			}
			if err := inj.step(ctx, s); err != nil {
				return fmt.Errorf("%s: %w", s, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// step executes one step and undoes it. A step that takes longer than planned delays the next ones of the same nodes.
func (inj *injector) step(ctx context.Context, s Step) error {
	hold := s.Nodes
	if traits[s.Kind].alone {
		hold = make([]int, len(inj.nodes))
		for i := range hold {
			hold[i] = i
		}
	}
	var nodes []*lab.Node
	for _, i := range hold { // in order, so that two steps cannot wait for each other
		inj.locks[i].Lock()
		defer inj.locks[i].Unlock()
	}
	for _, i := range s.Nodes {
		nodes = append(nodes, inj.nodes[i])
	}
	inj.setFault(nodes, s.Kind)
	defer inj.setFault(nodes, "")
	return inj.actions()[s.Kind](ctx, nodes, s.For)
}

func (inj *injector) setFault(nodes []*lab.Node, k Kind) {
	inj.mu.Lock()
	defer inj.mu.Unlock()
	for _, n := range nodes {
		inj.faults[n] = k
	}
}

// An action does something to nodes for a while, and then undoes it.
type action func(ctx context.Context, nodes []*lab.Node, d time.Duration) error

func (inj *injector) actions() map[Kind]action {
	return map[Kind]action{
		KillAgent: inj.down(inj.lab.Kill),
		KillHost:  inj.down(inj.lab.KillHost),
		Terminate: inj.down(inj.lab.Terminate),
		Pause:     inj.pause,
		Silence:   inj.cut(lab.Silence, true, true),
		Refusal:   inj.cut(lab.Refusal, true, true),
		Deaf:      inj.cut(lab.Silence, false, true),
		Mute:      inj.cut(lab.Silence, true, false),
		Link:      inj.link,
		FullDisk:  inj.fill,
		OldDisk:   inj.restoreDisk,
		WipedDisk: inj.wipe,
		PowerCut:  inj.powerCut,
	}
}

// down ends an agent and starts it again.
func (inj *injector) down(end func(context.Context, *lab.Node) error) action {
	return func(ctx context.Context, nodes []*lab.Node, d time.Duration) error {
		if err := end(ctx, nodes[0]); err != nil {
			return err
		}
		return errors.Join(lab.Pause(ctx, d), inj.restart(ctx, nodes[0]))
	}
}

func (inj *injector) restart(ctx context.Context, n *lab.Node) error {
	ctx, cancel := context.WithTimeout(ctx, backIn)
	defer cancel()
	defer inj.learn()
	return inj.lab.Restart(ctx, n)
}

func (inj *injector) pause(ctx context.Context, nodes []*lab.Node, d time.Duration) error {
	if err := inj.lab.Pause(nodes[0]); err != nil {
		return err
	}
	return errors.Join(lab.Pause(ctx, d), inj.lab.Resume(nodes[0]))
}

// cut stops the packets that nodes send to the others (out), that the others send to them (in),
// or both.
func (inj *injector) cut(loss lab.Loss, out, in bool) action {
	return func(ctx context.Context, nodes []*lab.Node, d time.Duration) error {
		others := slices.DeleteFunc(inj.lab.Nodes(), func(n *lab.Node) bool { return slices.Contains(nodes, n) })
		c := &lab.Cut{From: nodes, To: others, Loss: loss, BothWays: out && in}
		if !out {
			c.From, c.To = c.To, c.From
		}
		return inj.during(ctx, c, d)
	}
}

func (inj *injector) link(ctx context.Context, nodes []*lab.Node, d time.Duration) error {
	return inj.during(ctx, &lab.Cut{From: nodes[:1], To: nodes[1:], Loss: lab.Silence, BothWays: true}, d)
}

func (inj *injector) during(ctx context.Context, c *lab.Cut, d time.Duration) error {
	defer inj.part(c)()
	err := inj.lab.Cut(ctx, c)
	if err == nil {
		err = lab.Pause(ctx, d)
	}
	return errors.Join(err, inj.lab.Mend(context.WithoutCancel(ctx), c))
}

// fill fills a disk. The agent may end because of that, and is then started again.
func (inj *injector) fill(ctx context.Context, nodes []*lab.Node, d time.Duration) error {
	n := nodes[0]
	err := inj.lab.FillDisk(n, 0)
	if err == nil {
		err = lab.Pause(ctx, d)
	}
	err = errors.Join(err, inj.lab.FreeDisk(n), lab.Pause(ctx, time.Second)) // an agent whose last write failed is still ending
	if err != nil || n.Running() && n.AwaitReady(ctx) == nil {
		return err
	}
	return inj.restart(ctx, n)
}

// awaitAgreement returns when all nodes have the same jobs. If a disk is lost after that, only writes that were acknowledged later and
// are on fewer disks than promised may be lost with it.
func (inj *injector) awaitAgreement(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, backIn)
	defer cancel()
	inj.wl.gate.Lock()
	defer inj.wl.gate.Unlock()
	now := time.Now()
	if err := lab.Eventually(ctx, "all nodes agree on all jobs", func() error { return inj.agree(ctx) }); err != nil {
		return err
	}
	inj.wl.jn.spread(now)
	return nil
}

// copyDisks takes the first backup of every node's disk.
func (inj *injector) copyDisks(ctx context.Context) error {
	for _, n := range inj.nodes {
		if err := inj.lab.SnapshotDisk(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// restoreDisk kills a host and starts it again with the last backup of its disk.
func (inj *injector) restoreDisk(ctx context.Context, nodes []*lab.Node, d time.Duration) error {
	return inj.destroy(ctx, nodes[0], d, func(n *lab.Node) error {
		if err := inj.lab.RestoreDisk(ctx, n); err != nil {
			return err
		}
		if err := inj.restart(ctx, n); err != nil {
			return err
		}
		return inj.lab.SnapshotDisk(ctx, n)
	})
}

// wipe kills a host and starts it again with an empty disk. In half of the cases the key is
// kept, and the node is the same one; otherwise the old node is removed from the cluster.
func (inj *injector) wipe(ctx context.Context, nodes []*lab.Node, d time.Duration) error {
	was := nodes[0].ID()
	var keep []string
	if odd(d) {
		keep = []string{"key"}
	}
	return inj.destroy(ctx, nodes[0], d, func(n *lab.Node) error {
		if err := inj.lab.WipeDisk(n, keep...); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, backIn)
		defer cancel()
		if err := inj.lab.Rejoin(ctx, n); err != nil {
			return err
		}
		inj.learn()
		if keep == nil {
			if err := lab.Eventually(ctx, "the old node is removed", func() error {
				_, err := n.Service().RemoveNode(ctx, string(was), api.NodeRemoval{})
				return err
			}); err != nil {
				return err
			}
		}
		return inj.lab.SnapshotDisk(ctx, n)
	})
}

// destroy kills a host whose disk is to be lost, once all nodes agree on all jobs. After d it calls back, which brings the node back.
// Requests keep coming meanwhile.
func (inj *injector) destroy(ctx context.Context, n *lab.Node, d time.Duration, back func(*lab.Node) error) error {
	if err := inj.awaitAgreement(ctx); err != nil {
		return err
	}
	if err := lab.Pause(ctx, time.Duration(inj.wl.draw(500))*time.Millisecond); err != nil {
		return err
	}
	if err := inj.lab.KillHost(ctx, n); err != nil {
		return err
	}
	inj.wl.jn.destroyed()
	if err := lab.Pause(ctx, d); err != nil {
		return err
	}
	inj.wl.jn.destroyed() // again, since an answer of the dead node may have been noted just after the first call
	return back(n)
}

// powerCut kills everything at once. The nodes start again one after the other.
func (inj *injector) powerCut(ctx context.Context, nodes []*lab.Node, d time.Duration) error {
	if err := inj.lab.PowerCut(ctx); err != nil {
		return err
	}
	g, gctx := errgroup.WithContext(ctx)
	for i := range nodes {
		g.Go(func() error {
			turn := (i + int(d/tenth)) % len(nodes)
			if err := lab.Pause(gctx, d*time.Duration(turn)/time.Duration(len(nodes))); err != nil {
				return err
			}
			return inj.restart(gctx, nodes[i])
		})
	}
	return g.Wait()
}

// mendAll undoes what is left of a failed step, so that the report can ask the nodes.
func (inj *injector) mendAll(ctx context.Context) {
	_ = inj.lab.Mend(ctx) // there may be nothing to mend
	for _, n := range inj.lab.Alive() {
		_ = inj.lab.Resume(n)
	}
}

// tenth is the unit of the times in steps. The last digit of a time also serves as a random number, so that the printed schedule has
// all that was drawn.
const tenth = 100 * time.Millisecond

func odd(d time.Duration) bool { return d/tenth%2 == 1 }
