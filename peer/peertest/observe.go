package peertest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// Replay is the state of the cluster as the events of one node describe it.
type Replay struct {
	mu    sync.Mutex               // guards the other fields
	tasks map[string]api.EventType // the last event of each task
	nodes map[string]api.EventType // the last event of each node, by name
	uids  map[string]string        // uid → type and message
	twice []string                 // messages of events that came more than once
}

// ReplayOf follows the events of n until the test ends.
func (c *Cluster) ReplayOf(n *Node) *Replay {
	r := &Replay{tasks: map[string]api.EventType{}, nodes: map[string]api.EventType{}, uids: map[string]string{}}
	a, done := n.Agent, make(chan struct{})
	go func() {
		defer close(done)
		// This returns when the test ends or the node stops.
		_ = a.Events(c.T.Context(), api.EventFilter{Follow: true}, func(e api.Event) error {
			r.take(e)
			return nil
		})
	}()
	c.T.Cleanup(func() { <-done })
	synctest.Wait() // until it follows
	return r
}

func (r *Replay) take(e api.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	family, _, _ := strings.Cut(string(e.Type), ".")
	switch {
	case family == "task":
		if e.Type != api.EventTaskSuperseded {
			r.tasks[e.Task] = e.Type
		}
	case family == "node" && e.Type != api.EventNodeJoined:
		r.nodes[e.NodeName] = e.Type
	}
	if e.UID == "" {
		return
	}
	if r.uids[e.UID] != "" {
		r.twice = append(r.twice, e.Message)
	}
	r.uids[e.UID] = string(e.Type) + " " + e.Message
}

// State returns the last event of each task and of each node, and the messages of events that came twice.
func (r *Replay) State() (tasks, nodes map[string]api.EventType, twice []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.tasks), maps.Clone(r.nodes), slices.Clone(r.twice)
}

// Has returns the messages of all events of a type, sorted.
func (r *Replay) Has(t api.EventType) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []string
	for _, text := range r.uids {
		if message, ok := strings.CutPrefix(text, string(t)+" "); ok {
			out = append(out, message)
		}
	}
	slices.Sort(out)
	return out
}

// Measured adds up a metric over nodes: the values, or the number of samples of a histogram, and
// the sum of these samples. If value is not empty, only metrics whose first label has it count.
func (c *Cluster) Measured(name, value string, nodes ...*Node) (total, sum float64) {
	c.T.Helper()
	for _, n := range nodes {
		r := prometheus.NewRegistry()
		r.MustRegister(n.Agent.Metrics())
		all, err := r.Gather()
		testkit.Must(c.T, err)
		for _, family := range all {
			if family.GetName() != name {
				continue
			}
			for _, m := range family.GetMetric() {
				if value != "" && m.GetLabel()[0].GetValue() != value {
					continue
				}
				total += m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
				sum += m.GetHistogram().GetSampleSum()
			}
		}
	}
	return total, sum
}

// FollowLogs follows logs from n in the background. read returns the lines read so far, and a node's
// name after a ! for each fault. end gets the result of the call.
func (c *Cluster) FollowLogs(ctx context.Context, n *Node, o api.LogOptions, names ...string) (read func() string, end <-chan error) {
	var mu sync.Mutex // guards got
	var got []string
	done := make(chan error, 1)
	o.Follow = true
	go func() {
		done <- n.Agent.Logs(ctx, names, o, func(l api.LogLine) error {
			mu.Lock()
			defer mu.Unlock()
			if l.Fault != nil {
				l.Line = "!" + l.Node
			}
			got = append(got, l.Line)
			return nil
		})
	}()
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(got, " ")
	}, done
}

// Alarms returns the codes of the alarms that n reports, each followed by a space.
func (n *Node) Alarms() string {
	n.Cluster.T.Helper()
	cluster, err := n.Agent.Cluster(n.Cluster.T.Context())
	testkit.Must(n.Cluster.T, err)
	var codes strings.Builder
	for _, a := range cluster.Alarms {
		codes.WriteString(a.Code + " ")
	}
	return codes.String()
}
