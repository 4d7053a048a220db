package compose

import (
	"fmt"
	"strconv"
	"strings"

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
