package world

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// ranked is a node with its rank for one job.
type ranked struct {
	id   api.NodeID
	hash uint64
}

func (r ranked) compare(o ranked) int {
	switch {
	case r.hash > o.hash:
		return -1
	case r.hash < o.hash:
		return 1
	}
	return strings.Compare(string(r.id), string(o.id))
}

// Ranks lists the nodes that may coordinate a job whose record has that format, first the
// coordinator: the node with the highest rendezvous hash of job and node. Every node computes this
// by itself. Two nodes that see different members may both act; the epochs of their awards decide
// which copy stays.
func Ranks(job string, format int, nodes map[api.NodeID]*Node) []api.NodeID {
	all := rankedNodes(job, format, nodes)
	slices.SortFunc(all, ranked.compare)
	out := make([]api.NodeID, len(all))
	for i, r := range all {
		out[i] = r.id
	}
	return out
}

// rankedNodes returns the nodes that Ranks lists, in no order.
func rankedNodes(job string, format int, nodes map[api.NodeID]*Node) []ranked {
	all, begun := make([]ranked, 0, len(nodes)), Fnv1a(FnvOffset, job+"\x00")
	for id, n := range nodes {
		if n.Coordinates() && n.CanRead(format) {
			all = append(all, ranked{id, Mix(Fnv1a(begun, string(id)))})
		}
	}
	return all
}

// Ranks lists the nodes that may coordinate j, first the coordinator.
func (w *World) Ranks(j *record.Job) []api.NodeID {
	if j.Lifecycle().AtMostOnce {
		if w.Node(j.Awarder.Node).IsAwarderOf(j) {
			return []api.NodeID{j.Awarder.Node}
		}
		return nil
	}
	if w.RankCache == nil {
		return Ranks(j.Spec.Name, j.Format, w.Nodes)
	}
	return w.RankCache.of(j, w.Nodes)
}

// RankCache remembers what Ranks has returned, as long as somebody asks for it at each look. A job that waits does so
// on all nodes.
type RankCache struct {
	nodes     uint64 // another number if other nodes may coordinate jobs
	now, last map[orderOf][]api.NodeID
}

type orderOf struct {
	job    string
	format int
}

// Begin begins a look at these nodes.
func (o *RankCache) Begin(nodes map[api.NodeID]*Node) {
	was := o.nodes
	o.nodes, o.now, o.last = 0, map[orderOf][]api.NodeID{}, o.now
	for id, n := range nodes {
		if n.Coordinates() {
			o.nodes += Mix(Fnv1a(FnvOffset, string(id)) + uint64(n.Reads))
		}
	}
	if o.nodes != was {
		o.last = nil
	}
}

func (o *RankCache) of(j *record.Job, nodes map[api.NodeID]*Node) []api.NodeID {
	k := orderOf{j.Spec.Name, j.Format}
	all, known := o.now[k]
	if !known {
		if all, known = o.last[k]; !known {
			all = Ranks(j.Spec.Name, j.Format, nodes)
		}
		o.now[k] = all
	}
	return all
}

// Coordinator returns the node that coordinates j, or "" if none does or j is nil.
func (w *World) Coordinator(j *record.Job) api.NodeID {
	if j == nil {
		return ""
	}
	if j.Lifecycle().AtMostOnce {
		if w.Node(j.Awarder.Node).IsAwarderOf(j) {
			return j.Awarder.Node
		}
		return ""
	}
	if all := rankedNodes(j.Spec.Name, j.Format, w.Nodes); len(all) > 0 {
		return slices.MinFunc(all, ranked.compare).id
	}
	return ""
}

const FnvOffset, fnvPrime uint64 = 14695981039346656037, 1099511628211

// Fnv1a goes on with the FNV-1a hash h of what came before s.
func Fnv1a(h uint64, s string) uint64 {
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * fnvPrime
	}
	return h
}

func Mix(x uint64) uint64 {
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}
