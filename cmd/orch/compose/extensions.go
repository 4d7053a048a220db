package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// canary applies the key x-orch-canary.
func (p part) canary() {
	const key = "x-orch-canary"
	if p.Extensions[key] == nil {
		return
	}
	text := fmt.Sprint(p.Extensions[key])
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n > api.MaxReplicas {
		p.refuse(p.at(key), "%.40q is not a number of tasks", text)
		return
	}
	p.job.Update.Canary = n
}

// priority applies the key x-orch-priority.
func (p part) priority() {
	const key = "x-orch-priority"
	if p.Extensions[key] == nil {
		return
	}
	text := fmt.Sprint(p.Extensions[key])
	n, err := strconv.Atoi(text)
	if err != nil || n < -api.MaxPriority || n > api.MaxPriority {
		p.refuse(p.at(key), "invalid priority %.40q: expected an integer from %d to %d", text, -api.MaxPriority, api.MaxPriority)
		return
	}
	p.job.Priority = n
}

const maxAttemptsKey = "x-orch-max-attempts"

// maxAttempts applies the key x-orch-max-attempts. An empty value, as from an unset variable, means the default, and 0 means no limit.
func (p part) maxAttempts() {
	text := strings.Join(p.extension(maxAttemptsKey), ",")
	if text == "" {
		return
	}

	at := p.at(maxAttemptsKey)
	n, err := strconv.Atoi(text)
	switch {
	case err != nil:
		p.refuse(at, "%.40q is not a number of attempts", text)
	case n > 1 && p.derived[p.Name].isStep():
		p.refuse(at, "a pre_start step runs at most once")
	case n > 0 && p.job.Type == api.ServiceJob:
		p.refuse(at, "only a batch job can have a limit on attempts: set deploy.mode to replicated-job, or add x-orch-schedule")
	case n > 1 && p.derived[p.Name].triggers != nil && p.job.Schedule == "":
		p.warn(at, "ignored: a job without a schedule runs once, as a one-off command")
	default:
		p.job.MaxAttempts = cmp.Or(n, api.UnlimitedAttempts)
	}
}

// apart applies the key x-orch-apart.
func (p part) apart() {
	const key = "x-orch-apart"
	switch value := p.Extensions[key].(type) {
	case nil:
	case bool, []any, map[string]any:
		p.refuse(p.at(key), "expected the name of one group, such as db: set the same name on each service that must stay apart")
	default:
		p.job.Apart = fmt.Sprint(value)
	}
	group := p.job.Apart
	if group == "" {
		return
	}

	// A group needs a second member, which may be in a profile that is not enabled.
	partner := "each service to keep apart from " + p.Name
	for name, other := range p.AllServices() {
		switch {
		case name == p.Name:
		case fmt.Sprint(other.Extensions[key]) == group:
			return
		case name == group:
			partner = "service " + name
		}
	}
	p.warn(p.at(key), "no other service is in group %.63q, so nothing is kept apart: also set %s: %.63[1]s on %[3]s", group, key, partner)
}

// warnOfNestedKeys warns of x-orch keys in the mappings of a service that accept any name, where the table of keys does not apply.
func (m *maker) warnOfNestedKeys(s types.ServiceConfig) {
	check := func(mapping map[string]string, path ...string) {
		// Compose-go folds the x- keys of a mapping into one entry, whose value reads "map[x-a:1 x-b:2]".
		folded := strings.FieldsFunc(mapping[consts.Extensions], func(r rune) bool { return strings.ContainsRune("[: ", r) })
		for _, name := range append(sorted(mapping), folded...) {
			if strings.HasPrefix(name, "x-orch-") {
				at := slices.Concat([]string{"services", s.Name}, path, []string{name})
				m.warn(at, "has no effect here: set this key directly on the service")
			}
		}
	}
	check(s.Labels, "labels")
	check(s.Environment.ToMapping(), "environment")
	if s.Deploy != nil {
		check(s.Deploy.Labels, "deploy", "labels")
	}
}

// autoscale applies the key x-orch-autoscale, which is a string as for --autoscale, or a mapping.
func (p part) autoscale() {
	const key = "x-orch-autoscale"
	var settings []string
	if mapping, ok := p.Extensions[key].(map[string]any); ok {
		for _, name := range sorted(mapping) {
			settings = append(settings, fmt.Sprintf("%s=%v", name, mapping[name]))
		}
	} else {
		settings = p.extension(key)
	}

	text := strings.Join(settings, ",")
	if text == "false" {
		return
	}
	autoscale, err := api.Autoscale{}.With(text)
	if err != nil {
		p.refuse(p.at(key), "%s", err)
		return
	}
	if autoscale.IsZero() {
		return
	}
	p.job.Autoscale = autoscale

	// The cluster would refuse the sidecar only after the deploy has stored this service.
	for _, name := range sorted(p.Services) {
		isDerived := p.derived[name].path != nil
		if !isDerived && p.networkMode(p.Services[name]) == "service:"+p.Name {
			p.refuse(p.at(key), "service %s shares the network of this service, and would not scale with it", name)
		}
	}
}

// duration applies a key whose value is a length of time.
func (p part) duration(key string, to *api.Duration) {
	if p.Extensions[key] == nil {
		return
	}
	text := fmt.Sprint(p.Extensions[key])
	d, err := api.ParseDuration(text)
	if err != nil {
		p.refuse(p.at(key), "invalid duration %.40q: expected a value such as 30m", text)
		return
	}
	*to = d
}

// copyTimes applies the keys x-orch-copy-every and x-orch-max-pause. The job has its number of copies by then.
func (p part) copyTimes() {
	apply := func(key string, to *api.Duration) {
		p.duration(key, to)
		if *to != 0 && !p.made.NamesCopies {
			p.warn(p.at(key), "ignored: the service has no copies; add %s: 1", copiesKey)
			*to = 0
		}
	}
	apply("x-orch-copy-every", &p.job.CopyEvery)
	apply("x-orch-max-pause", &p.job.MaxPause)
}

// probe applies a key that has the node check the health of the tasks. That replaces healthcheck.test, which a file may keep for docker
// compose.
func (p part) probe(key string, to *string) {
	*to = strings.Join(p.extension(key), ",")
	if *to != "" {
		p.job.Healthcheck.Test = nil
	}
}

// pack applies the key x-orch-pack.
func (p part) pack() {
	const key = "x-orch-pack"
	switch text := strings.Join(p.extension(key), ","); strings.ToLower(text) {
	case "true", "yes", "on":
		p.job.Pack = true
	case "false", "no", "off", "":
	default:
		p.refuse(p.at(key), "invalid value %.40q: expected true or false", text)
	}
}
