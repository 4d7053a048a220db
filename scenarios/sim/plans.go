package sim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// Plan is everything that is done in a run, drawn from its seed.
type Plan struct {
	Seed  uint64
	Name  string // of its script; "" for a random mix
	Nodes int
	Steps []Step
	Core  []int  // hosts that are healed at the end, while the rest stays broken; nil means all
	Rest  []Step // how the rest stays broken; a host without a step is cut off

	gentle    bool
	noise     noise
	retention time.Duration
	forget    time.Duration // after which an absent member does not count; 0 is a week
	promises
}

// promises are checks that hold only in some plans, where fewer things go wrong.
type promises struct {
	sturdy   bool          // services do not crash
	once     bool          // no batch task runs on two nodes, or again once it is complete
	alone    bool          // no slot runs twice
	seamless bool          // no copy stops before the next one runs
	orderly  bool          // of three nodes, one of two rival writes is acknowledged; updates keep to MaxParallel
	kept     bool          // a task with data stays on its first node, and runs once at a time
	paced    bool          // no slot is without a copy while a task of another one is stopped
	placed   bool          // tasks run only where their job lets them
	served   bool          // once a slot runs, some copy of it always does
	loyal    bool          // no copy stops that runs in the form that its job wants
	ruled    bool          // what a person wrote last wins over what coordinators write
	fed      bool          // no copy stops before a node has fetched the next image
	last     bool          // the last write to a job wins
	steady   bool          // one node accepts each slot, and starts it once
	disks    bool          // a task with data starts only if their disk is mounted
	working  bool          // tasks have health checks, and only those that work serve their slots
	prompt   time.Duration // within which slots are served and drains end; 0 for no limit
}

// Random steps are drawn from these words. A word that is listed twice is drawn twice as often.
var (
	writes  = strings.Fields("submit submit submit put scale scale stop restart remove")
	faults  = strings.Fields("crash kill kill boot boot boot wipe copy restore cut cut oneway reset isolate err slow fail hang down skew poweroff mute lag pause pause ambush")
	gentles = strings.Fields("drain resume resume slow leave")
)

const chaosEnds = 60 * time.Second

// NewPlan draws a plan. One in four is gentle: nodes drain and leave, engines are slow, and nothing
// else happens. Half of the others follow a script.
func NewPlan(seed uint64) Plan {
	rng := rand.New(rand.NewPCG(seed, 1))
	p := Plan{Seed: seed, Nodes: 3 + rng.IntN(7), gentle: rng.IntN(4) == 0, retention: gossip.DefaultRetention}
	menu := slices.Concat(gentles, faults)
	if p.gentle {
		menu, p.once, p.seamless = gentles, true, true
	} else {
		p.noise = noise{lost: []float64{0, 0.02, 0.1}[rng.IntN(3)], twice: []float64{0, 0.05}[rng.IntN(2)], late: 0.1, delay: []time.Duration{0, 300 * time.Millisecond, 2 * time.Second}[rng.IntN(3)]}
		if rng.IntN(3) == 0 {
			p.retention = 20 * time.Second
		}
		if rng.IntN(3) == 0 {
			p.Core = rng.Perm(p.Nodes)[:2+rng.IntN(p.Nodes-1)]
			slices.Sort(p.Core)
		}
	}
	at := 3*time.Second + time.Duration(p.Nodes)*time.Second
	if own := rand.New(rand.NewPCG(seed, 5)); own.IntN(512) == 0 {
		return p.follow(fewest[own.IntN(len(fewest))], rng, at)
	}
	if own := rand.New(rand.NewPCG(seed, 20)); own.IntN(512) == 0 {
		return p.follow(disasters[own.IntN(len(disasters))], rng, at)
	}
	if own := rand.New(rand.NewPCG(seed, 4)); own.IntN(64) == 0 {
		return p.follow(newest[own.IntN(len(newest))], rng, at)
	}
	if own := rand.New(rand.NewPCG(seed, 3)); own.IntN(64) == 0 {
		return p.follow(rarest[own.IntN(len(rarest))], rng, at)
	}
	if own := rand.New(rand.NewPCG(seed, 2)); own.IntN(16) == 0 {
		return p.follow(later[own.IntN(len(later))], rng, at)
	}
	if !p.gentle && rng.IntN(2) == 0 {
		return p.follow(scripts[rng.IntN(len(scripts))], rng, at)
	}
	p.mix(rng, at, menu)
	p.withGlobal()
	if p.Core != nil {
		p.leaveBroken(rng)
	}
	return p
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

// follow returns p with the steps of a script.
func (p Plan) follow(s script, rng *rand.Rand, at time.Duration) Plan {
	p.Name, p.Core, p.gentle = s.name, nil, false
	s.write(&p, rng, at)
	slices.SortStableFunc(p.Steps, func(a, b Step) int { return int(a.At - b.At) })
	return p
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
		st.N, st.For = drawLate(rng, longestPause), time.Duration(rng.ExpFloat64()*float64(15*time.Second))
	case "lag":
		st.For = time.Duration(rng.ExpFloat64() * float64(3*time.Second))
	case "ambush":
		st.Do, st.For = ambushes[rng.IntN(len(ambushes))], time.Duration(rng.ExpFloat64()*float64(10*time.Second))
	}
	return st
}

// other draws a host that is not the given one.
func (p *Plan) other(rng *rand.Rand, host int) int { return (host + 1 + rng.IntN(p.Nodes-1)) % p.Nodes }
