package sim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// overpromising returns a plan that fails on a correct cluster: it promises one instance of a service whose node is then cut off.
func overpromising(extra ...string) Plan {
	script := Script{
		Name: "overpromising",
		write: func(p *Plan, _ *rand.Rand, at time.Duration) {
			p.Nodes = 3
			p.noise = noise{}
			p.promises = promises{noCrashes: true, oneInstance: true}
			p.addWrite(at, 0, "submit", jobWorker, 1)
			for _, do := range extra {
				p.add(at+time.Second, 1, do, 0)
			}
			p.addOf(at+8*time.Second, "owner", jobWorker, "isolate", 40*time.Second)
		},
		steps: map[string]func(*Sim, *host, Step){
			"prepare": func(*Sim, *host, Step) {},
			"check":   func(s *Sim, _ *host, _ Step) { s.violate("check", "as scripted") },
		},
	}
	return script.Plan(0)
}

func TestShrink(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ extra, want []string }{
		"needless steps go":              {[]string{"zone eu", "zone us"}, []string{"submit", "isolate"}},
		"a step of the script stays":     {[]string{"zone eu", "prepare"}, []string{"submit", "prepare", "isolate"}},
		"a failed check keeps all steps": {[]string{"zone eu", "check"}, []string{"submit", "zone eu", "check", "isolate"}},
	} {
		t.Run(name, func(t *testing.T) {
			failed := Run(overpromising(tt.extra...), nil)
			if failed.Violation == nil {
				t.Fatal("got no violation, want one")
			}

			small := Shrink(failed, 200)
			var got []string
			for _, step := range small.Plan.Steps {
				got = append(got, step.Do)
			}
			if !slices.Equal(got, tt.want) || small.Violation.Rule != failed.Violation.Rule {
				t.Errorf("got the steps %q with %v, want %q with %v", got, small.Violation, tt.want, failed.Violation)
			}
		})
	}
}
