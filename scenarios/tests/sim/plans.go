package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// Plan is everything that is done in a run, drawn by its script from its seed.
type Plan struct {
	Script Script
	Seed   uint64
	Nodes  int
	Steps  []Step
	Core   []int  // hosts that are healed at the end, while the rest stays broken; nil means all
	Rest   []Step // how the rest stays broken; a host without a step is cut off

	homes        []int // the home of each host, or 0 for a server; nil if no host is behind NAT
	noise        noise
	retention    time.Duration
	forget       time.Duration // after which an absent member does not count; 0 is a week
	overtime     time.Duration // how long the chaos continues after chaosEnds
	noLies       bool          // the detector of silence reports only hosts that it has not heard
	lateVerdicts time.Duration // how much longer gossip takes to find a node dead during the chaos
	hasty        bool          // every agent detects silence, and even if only its own link to the node has failed
	minority     minority      // the hosts that must not repeat the others' work; zero if there are none
	promises
}

// promises are checks that hold only in some plans, where fewer things go wrong.
type promises struct {
	noCrashes       bool          // services do not crash
	batchOnce       bool          // no batch task runs on two nodes, or again once it is complete
	oneInstance     bool          // no slot has two instances at once
	startFirst      bool          // no instance stops before the next one runs
	serialized      bool          // among three nodes, only one of two rival writes is acknowledged; updates keep to MaxParallel
	dataStay        bool          // a task with data stays on its first node, and runs once at a time
	oneUnavailable  bool          // no slot lacks an instance while a task of another one is stopped
	keepsReady      bool          // no stop leaves a service fewer healthy tasks than its settings allow; global tasks stop last
	constraintsHold bool          // tasks run only where their job lets them
	alwaysServed    bool          // once a slot runs, some instance of it always does
	currentStays    bool          // no instance stops that runs the version that its job wants
	userWins        bool          // what a user wrote last wins over what coordinators write
	fetchFirst      bool          // no instance stops before a node has fetched the next image
	lastWriteWins   bool          // the last write to a job wins
	agentsStayUp    bool          // no agent ends, so a majority's change also wins over a minority's later incarnation
	oneAttempt      bool          // one node accepts each slot, and starts it once
	checksMounts    bool          // a task with data starts only if their disk is mounted
	checksHealth    bool          // tasks have health checks, and only those that work serve their slots
	checksClocks    bool          // nodes compare their clocks
	deadline        time.Duration // within which slots are served and drains end; 0 for no limit

	// Between these times nothing is broken, so that each new record reaches all nodes within spreadTime.
	intactFrom, intactUntil time.Duration
}

// These are the kinds of steps that random mixes draw from. A word that is listed twice is drawn twice as often.
var (
	writes = strings.Fields("submit submit submit put scale scale stop restart remove")
	faults = strings.Fields(
		"crash kill kill boot boot boot wipe copy restore cut cut oneway reset isolate err slow fail hang down skew poweroff mute lag pause pause ambush")
	gentleSteps = strings.Fields("drain resume resume slow leave")
)

const chaosEnds = 60 * time.Second

// String names the run, as in "power-cut, seed 7".
func (p Plan) String() string { return fmt.Sprintf("%s, seed %d", p.Script.Name, p.Seed) }

// Command returns the command that repeats the run, and prints everything that happens in it.
func (p Plan) Command() string {
	return fmt.Sprintf("go run ./scenarios/tests/sim/run --script %s --seed %d --runs 1 --trace", p.Script.Name, p.Seed)
}

// mix appends random writes, and random faults from menu.
func (p *Plan) mix(rng *rand.Rand, at time.Duration, menu []string) {
	for range 3 {
		at += time.Duration(rng.Int64N(int64(time.Second)))
		p.Steps = append(p.Steps, p.write(rng, at, "submit"))
	}
	for n := 4 + rng.IntN(14); n > 0; n-- {
		at += time.Duration(rng.ExpFloat64() * float64(3*time.Second))
		if at > chaosEnds {
			break
		}
		if rng.IntN(3) == 0 {
			p.Steps = append(p.Steps, p.write(rng, at, writes[rng.IntN(len(writes))]))
		} else {
			p.Steps = append(p.Steps, p.fault(rng, at, menu[rng.IntN(len(menu))]))
		}
	}
}

func (p *Plan) write(rng *rand.Rand, at time.Duration, do string) Step {
	st := Step{At: at, Do: do, Host: rng.IntN(p.Nodes), Peer: -1, Job: drawnNames[rng.IntN(len(drawnNames))], N: 1 + rng.IntN(2)}
	if do == "scale" {
		st.N = rng.IntN(4)
	}
	return st
}

func (p *Plan) fault(rng *rand.Rand, at time.Duration, do string) Step {
	st := Step{At: at, Do: do, Host: rng.IntN(p.Nodes), Peer: -1}
	switch do {
	case "cut", "oneway", "reset", "err":
		st.Peer = p.other(rng, st.Host)
		st.For = time.Duration(rng.ExpFloat64() * float64(10*time.Second))
	case "isolate", "slow", "fail", "hang", "down", "mute", "pause":
		st.For = time.Duration(rng.ExpFloat64() * float64(10*time.Second))
	case "load":
		st.N = drawLate(rng, longestStall)
		st.For = time.Duration(rng.ExpFloat64() * float64(15*time.Second))
	case "lag":
		st.For = time.Duration(rng.ExpFloat64() * float64(3*time.Second))
	case "ambush":
		st.Do = triggerKinds[rng.IntN(len(triggerKinds))]
		st.For = time.Duration(rng.ExpFloat64() * float64(10*time.Second))
	}
	return st
}

// other draws a host that is not the given one.
func (p *Plan) other(rng *rand.Rand, host int) int { return (host + 1 + rng.IntN(p.Nodes-1)) % p.Nodes }

// add appends a step at a host.
func (p *Plan) add(at time.Duration, host int, do string, d time.Duration) {
	p.Steps = append(p.Steps, Step{At: at, Do: do, Host: host, Peer: -1, For: d})
}

// addOf appends a step at the host that has the given role in a job when the step is due, such as "owner" or "coordinator".
func (p *Plan) addOf(at time.Duration, of, job, do string, d time.Duration) {
	p.Steps = append(p.Steps, Step{At: at, Do: do, Of: of, Job: job, Peer: -1, N: 1, For: d})
}

// addWrite appends a write to a job.
func (p *Plan) addWrite(at time.Duration, host int, do, job string, n int) {
	p.Steps = append(p.Steps, Step{At: at, Do: do, Host: host, Peer: -1, Job: job, N: n})
}

// disturb submits a job. Again and again it drains, stops or cuts off the node that runs it, and
// changes the job or submits it anew. It returns when the next step would be due.
func (p *Plan) disturb(rng *rand.Rand, at time.Duration, job string) time.Duration {
	p.noise, p.promises = noise{}, promises{noCrashes: true, dataStay: true}
	p.addWrite(at, rng.IntN(p.Nodes), "submit", job, 1+rng.IntN(2))
	for at += 4 * time.Second; at < chaosEnds-10*time.Second; at += 9 * time.Second {
		p.addOf(at, "owner", job, []string{"drain", "resume", "crash", "kill", "isolate", "upgrade"}[rng.IntN(6)], 4*time.Second)
		if rng.IntN(3) == 0 {
			p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "remove", job, 0)
			p.addWrite(at+4*time.Second, rng.IntN(p.Nodes), "submit", job, 2)
		} else {
			p.addWrite(at+2*time.Second, rng.IntN(p.Nodes), "put", job, 2)
		}
	}
	return at
}
