package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/gossip"
)

// A Script is a kind of plan. Most cause a few faults in an order that a random mix seldom has. The seed decides on the details.
//
// A new script is a new file with one call of register. It changes no run of another script.
type Script struct {
	Name string // says what it tests, and names its file

	// write adds the steps, from a time at which all nodes are up. It may also change what was drawn before:
	// the number of nodes, the noise and the retention.
	write func(p *Plan, rng *rand.Rand, at time.Duration)
	steps map[string]func(*Sim, *host, Step) // kinds of steps that only this script has, by Step.Do
	share int                                // how many runs it has in each round of a sweep; 0 means 1
}

var scripts = map[string]Script{}

// register adds a script while the package is initialized.
func register(s Script) Script {
	if _, taken := scripts[s.Name]; taken {
		panic("sim: two scripts have the name " + s.Name)
	}
	scripts[s.Name] = s
	return s
}

// Scripts returns all scripts, sorted by name.
func Scripts() (all []Script) {
	for _, name := range sortedKeys(scripts) {
		all = append(all, scripts[name])
	}
	return all
}

// Lookup returns the script with a name.
func Lookup(name string) (s Script, ok bool) {
	s, ok = scripts[name]
	return s, ok
}

// Plan draws the plan of a run. It depends on nothing but the script and the seed.
func (s Script) Plan(seed uint64) Plan {
	rng := rand.New(rand.NewPCG(seed, 1))
	p := Plan{Script: s, Seed: seed, Nodes: 3 + rng.IntN(7), retention: gossip.DefaultRetention}
	p.noise = noise{lost: []float64{0, 0.02, 0.1}[rng.IntN(3)], twice: []float64{0, 0.05}[rng.IntN(2)],
		late: 0.1, delay: []time.Duration{0, 300 * time.Millisecond, 2 * time.Second}[rng.IntN(3)]}
	if rng.IntN(3) == 0 {
		p.retention = 20 * time.Second
	}
	s.write(&p, rng, 3*time.Second+time.Duration(p.Nodes)*time.Second)
	slices.SortStableFunc(p.Steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
	return p
}

// Sweep returns the plans of so many runs. The scripts take turns, and each counts its own seeds up from the first.
// The random mixes have about half of the runs of all scripts.
func Sweep(of []Script, runs int, first uint64) (plans []Plan) {
	for round := 0; len(plans) < runs && len(of) > 0; round++ {
		for _, s := range of {
			share := max(1, s.share)
			for i := range min(share, runs-len(plans)) {
				plans = append(plans, s.Plan(first+uint64(round*share+i)))
			}
		}
	}
	return plans
}
