package docker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker/internal/engine"
	"github.com/exitae337/orchestergo/runtime/internal/health"
)

// check adds the health check h to the plan. The engine makes the checks that are commands. HTTP and TCP checks are made by the node:
// they replace the check of the image, and are stored in a label for the agents that find the container later.
func (p *plan) check(h api.Healthcheck) error {
	switch {
	case h.IsZero():
	case h.Disable:
		p.config.Healthcheck = &container.HealthConfig{Test: []string{"NONE"}}
	case h.ByNode():
		p.config.Healthcheck = &container.HealthConfig{Test: []string{"NONE"}}
		text, err := json.Marshal(h)
		if err != nil {
			return err
		}
		p.config.Labels[labelHealthcheck] = string(text)
	default:
		p.config.Healthcheck = &container.HealthConfig{
			Test: h.Test, Interval: time.Duration(h.Interval), Timeout: time.Duration(h.Timeout),
			StartPeriod: time.Duration(h.StartPeriod), Retries: h.Retries,
		}
	}
	return nil
}

// healthOf returns what the engine's checks of a running container say, and the report of the last one if
// it has failed. A check whose program is missing counts as none.
func healthOf(in container.InspectResponse) (runtime.Health, string) {
	h := in.State.Health
	if h == nil || h.Status == container.NoHealthcheck {
		return "", ""
	}
	if h.Status != container.Healthy {
		if program := missingProgram(in); program != "" {
			return "", "the health check cannot run: the image has no " + program
		}
	}
	report := ""
	if n := len(h.Log); n > 0 && h.Log[n-1].ExitCode != 0 {
		// it may be an error of the engine
		report = runtime.CheckReport(h.Log[n-1].ExitCode, engine.Readable(errors.New(h.Log[n-1].Output)))
	}
	return runtime.Health(h.Status), withPingHint(report)
}

// withPingHint adds advice to the report of a health check that has failed because the container may not ping. Plain Docker allows that,
// so users do not expect it. Other reports are returned as they are.
func withPingHint(report string) string {
	low := strings.ToLower(report)
	if strings.Contains(low, "ping:") && (strings.Contains(low, "not permitted") || strings.Contains(low, "permission denied")) {
		report += "; the node does not let containers ping: add net-raw to its --allow or ORCH_ALLOW"
	}
	return report
}

// addHealth starts the node's own health checks of the running containers, ends those of all others, and adds the results so far to
// found. Like the engine, it does not check paused containers. found[i] describes all[i], or is nil.
func (d *Driver) addHealth(all []container.Summary, found []*runtime.Container) {
	var tasks []health.Task
	var view *networkView // made when it is first needed
	for i, s := range all {
		c := found[i]
		if c == nil || c.State != runtime.Running || c.Reason == runtime.Paused || c.Proof == runtime.Copied {
			continue
		}
		byEngine := s.Labels[labelHealthcheck] == ""
		if byEngine && c.Health != runtime.HealthStarting {
			continue
		}
		with := *c // found may be in the cache
		found[i] = &with
		if byEngine {
			tasks = append(tasks, d.checkEarly(&with))
			continue
		}
		var h api.Healthcheck
		err := json.Unmarshal([]byte(s.Labels[labelHealthcheck]), &h)
		if view == nil {
			view = d.viewNetworks()
		}
		address := ""
		if err == nil {
			at := networkOwnerIn(all, i)
			if found[at] == nil {
				at = i
			}
			address, err = view.reach(all[at], found[at].Labels.Ports, h.Port())
		}
		if err != nil {
			with.Health = ""
			with.HealthReport = fmt.Sprintf("the health check cannot run: %s", err)
			continue
		}
		with.Health, with.HealthReport = d.checks.Of(c.ID)
		with.HealthReport = withPingHint(with.HealthReport)
		tasks = append(tasks, health.Task{
			ID: c.ID, StartedAt: c.StartedAt, Check: h,
			Probe: func(ctx context.Context) error { return health.Connect(ctx, h, address) },
			Sure:  func(ctx context.Context) bool { return d.engine.Ping(ctx) == nil },
		})
	}
	d.checks.Keep(tasks)
}
