package jobspec

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// placement are the flags that say which nodes may run the tasks.
type placement struct {
	constraints []string
	spreadOver  string
	platform    string
	maxPerNode  int
}

func (p *placement) register(set *pflag.FlagSet) {
	set.StringArrayVar(&p.constraints, "constraint", nil, "run the tasks only on nodes that meet `CONDITION`, as node.labels.zone==eu or node.hostname!=vps1; also node.id, node.platform.os and node.platform.arch")
	set.StringVar(&p.spreadOver, "spread-over", "", "give each value of the node label `LABEL` the same number of tasks")
	set.StringVar(&p.platform, "platform", "", "run the tasks only on nodes of this `OS/ARCH`, as linux/arm64")
	set.IntVar(&p.maxPerNode, "max-per-node", 0, "run at most `N` tasks of the job on a node; 0 is no limit")
	set.Var((*preference)(&p.spreadOver), "placement-pref", "`PREF` of docker: spread=node.labels.LABEL is the same as --spread-over LABEL")
}

// setPlacement sets what the flags say. An empty constraint or label removes those of the job.
func (f *Flags) setPlacement(job *api.Job) error {
	p := &f.placement
	f.ifGiven(map[string]func(){
		"constraint":     func() { job.Constraints = filled(p.constraints) },
		"spread-over":    func() { job.SpreadOver = p.spreadOver },
		"placement-pref": func() { job.SpreadOver = p.spreadOver },
		"max-per-node":   func() { job.MaxPerNode = p.maxPerNode },
	})
	if f.set.Changed("platform") {
		earlier := func(c string) bool {
			return strings.HasPrefix(c, "node.platform.") && !slices.Contains(p.constraints, c)
		}
		job.Constraints = append(slices.DeleteFunc(slices.Clone(job.Constraints), earlier), compose.Platform(p.platform)...)
	}
	return nil
}

// preference reads a placement preference of docker into the label that it names.
type preference string

// String returns the preference, or "" if there is none.
func (p *preference) String() string {
	if *p == "" {
		return ""
	}
	return "spread=node.labels." + string(*p)
}

// Set implements pflag.Value.
func (p *preference) Set(text string) error {
	label, ok := strings.CutPrefix(text, "spread=node.labels.")
	if !ok || label == "" {
		return errors.New("write spread=node.labels.LABEL, which is the only preference that there is")
	}
	*p = preference(label)
	return nil
}

// Type names the value in help texts.
func (p *preference) Type() string { return "PREFERENCE" }
