package soak

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Kind is a kind of fault. It reads as the words before the names of nodes.
type Kind string

// The kinds of faults.
const (
	KillAgent Kind = "kill the agent of"
	KillHost  Kind = "kill the agent and the tasks of"
	Terminate Kind = "terminate the agent of"
	Pause     Kind = "pause the agent of"
	Silence   Kind = "cut off"
	Refusal   Kind = "cut off, by a firewall that refuses,"
	Deaf      Kind = "let nothing reach"
	Mute      Kind = "let nothing out of"
	Link      Kind = "cut the link between"
	FullDisk  Kind = "fill the disk of"
	OldDisk   Kind = "give an old disk to"
	WipedDisk Kind = "wipe the disk of"
	PowerCut  Kind = "cut the power of"
)

// A trait tells the schedule how often to draw a kind of fault, for how long and for how many nodes.
type trait struct {
	weight      int                             // how often it is drawn, relative to the others
	short, long time.Duration                   // the range of its length, drawn on a logarithmic scale
	links, disk bool                            // the nodes must have a network, or a disk, of their own
	alone       bool                            // no other fault happens meanwhile
	nodes       func(r *rand.Rand, all int) int // how many it affects
}

func one(*rand.Rand, int) int             { return 1 }
func few(r *rand.Rand, all int) int       { return 1 + r.IntN(max(1, (all-1)/2)) }
func two(*rand.Rand, int) int             { return 2 }
func everyNode(_ *rand.Rand, all int) int { return all }

// traits has all kinds. A node is found dead after about two seconds, so the lengths range from
// less than that to much more.
var traits = map[Kind]trait{
	KillAgent: {weight: 18, short: 300 * time.Millisecond, long: 15 * time.Second, nodes: one},
	KillHost:  {weight: 18, short: 300 * time.Millisecond, long: 15 * time.Second, nodes: one},
	Terminate: {weight: 8, short: 300 * time.Millisecond, long: 15 * time.Second, nodes: one},
	Pause:     {weight: 14, short: 300 * time.Millisecond, long: 20 * time.Second, nodes: one},
	Silence:   {weight: 10, short: time.Second, long: 20 * time.Second, nodes: few, links: true},
	Refusal:   {weight: 6, short: time.Second, long: 15 * time.Second, nodes: few, links: true},
	Deaf:      {weight: 5, short: time.Second, long: 15 * time.Second, nodes: one, links: true},
	Mute:      {weight: 5, short: time.Second, long: 15 * time.Second, nodes: one, links: true},
	Link:      {weight: 6, short: time.Second, long: 15 * time.Second, nodes: two, links: true},
	FullDisk:  {weight: 4, short: 2 * time.Second, long: 10 * time.Second, nodes: one, disk: true},
	OldDisk:   {weight: 3, short: 2 * time.Second, long: 8 * time.Second, nodes: one, alone: true},
	WipedDisk: {weight: 2, short: 2 * time.Second, long: 8 * time.Second, nodes: one, alone: true},
	PowerCut:  {weight: 1, short: 2 * time.Second, long: 8 * time.Second, nodes: everyNode, alone: true},
}

// Kinds returns the kinds of faults that a lab can inject, depending on whether its nodes have networks (links) and disks of their own.
func Kinds(links, disks bool) []Kind {
	var all []Kind
	for k, t := range traits {
		if (links || !t.links) && (disks || !t.disk) {
			all = append(all, k)
		}
	}
	slices.Sort(all)
	return all
}

// Step is one fault.
type Step struct {
	At    time.Duration // since the beginning of the round
	For   time.Duration // until it is undone
	Kind  Kind
	Nodes []int // indexes of nodes
}

// String describes the step. The node with the index 0 is n1.
func (s Step) String() string {
	all := make([]string, len(s.Nodes))
	for i, n := range s.Nodes {
		all[i] = fmt.Sprintf("n%d", n+1)
	}
	return fmt.Sprintf("at %5.1fs for %4.1fs: %s %s", s.At.Seconds(), s.For.Seconds(), s.Kind, strings.Join(all, ","))
}

// Plan configures a schedule.
type Plan struct {
	Seed   uint64
	Nodes  int
	Faults int
	Over   time.Duration // in which the faults begin, unless they have to wait for each other
	Kinds  []Kind
}

// calm is the time without faults before and after one that happens alone.
const calm = 3 * time.Second

// Schedule returns the faults of a plan in the order of their beginning. The same plan gives the
// same faults. At any time less than half of the nodes have a fault, except in a power cut, and
// no node has two.
func Schedule(p Plan) []Step {
	r := rand.New(rand.NewPCG(p.Seed, 0))
	kinds := slices.DeleteFunc(slices.Clone(p.Kinds), func(k Kind) bool { return k == Link && most(p.Nodes) < 2 })
	free := make([]time.Duration, p.Nodes) // when the last fault of each node ends
	var steps []Step
	var at, calmAt time.Duration // of the last fault, and the earliest time for the next
	for range p.Faults {
		pause := float64(p.Over) / float64(p.Faults) * (0.5 + r.Float64())
		s := Step{At: max(at+time.Duration(pause), calmAt), Kind: pickKind(r, kinds)}
		t := traits[s.Kind]
		s.For = lasting(r, t)
		count := min(t.nodes(r, p.Nodes), p.Nodes)
		if t.alone {
			s.At = max(s.At, slices.Max(free)+calm)
			calmAt = s.At + s.For + calm
		} else {
			count = min(count, most(p.Nodes))
			s.At = max(s.At, room(free, count))
		}
		s.Nodes = whole(r, free, s.At)[:count]
		slices.Sort(s.Nodes)
		for _, n := range s.Nodes {
			free[n] = s.At + s.For
		}
		at = s.At
		steps = append(steps, s)
	}
	return steps
}

// most returns how many nodes may have a fault at the same time.
func most(nodes int) int { return max(1, (nodes-1)/2) }

// room returns the earliest time at which count more nodes may have a fault. free has the time at which each node's last fault ends.
func room(free []time.Duration, count int) time.Duration {
	sorted := slices.Sorted(slices.Values(free))
	return sorted[len(free)-1-(most(len(free))-count)]
}

// whole returns the nodes without a fault at that time, in random order.
func whole(r *rand.Rand, free []time.Duration, at time.Duration) []int {
	var all []int
	for _, n := range r.Perm(len(free)) {
		if free[n] <= at {
			all = append(all, n)
		}
	}
	return all
}

func pickKind(r *rand.Rand, kinds []Kind) Kind {
	sum := 0
	for _, k := range kinds {
		sum += traits[k].weight
	}
	n := r.IntN(sum)
	for _, k := range kinds {
		n -= traits[k].weight
		if n < 0 {
			return k
		}
	}
	panic("weights do not add up to their sum")
}

// lasting draws the length of a fault.
func lasting(r *rand.Rand, t trait) time.Duration {
	d := float64(t.short) * math.Pow(float64(t.long)/float64(t.short), r.Float64())
	return time.Duration(d).Round(tenth)
}
