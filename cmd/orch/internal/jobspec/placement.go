package jobspec

import (
	"errors"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// setPlatform applies --platform. It replaces the constraints of job about the platform, but for those that --constraint gives.
func (f *Flags) setPlatform(job *api.Job, platform string) error {
	earlier := func(c string) bool {
		return strings.HasPrefix(c, "node.platform.") && !slices.Contains(valueOf[[]string](f, "constraint"), c)
	}
	job.Constraints = append(slices.DeleteFunc(slices.Clone(job.Constraints), earlier), compose.Platform(platform)...)
	return nil
}

// placementPref returns the row for --placement-pref, which has to follow that of --spread-over. The two flags share one value, so
// that the last one on the command line counts.
func placementPref(help string) option {
	const name = "placement-pref"
	return option{
		names:    []string{name},
		register: func(f *Flags) { f.define(name, "", help, (*preference)(f.values["spread-over"].(*string))) },
		apply: func(f *Flags, job *api.Job) error {
			job.SpreadOver = valueOf[string](f, "spread-over")
			return nil
		},
	}
}

// preference is the value of --placement-pref. It reads spread=node.labels.LABEL, and holds LABEL.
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
		return errors.New("only spread=node.labels.LABEL is supported")
	}
	*p = preference(label)
	return nil
}

// Type names the value in help texts.
func (p *preference) Type() string { return "PREFERENCE" }
