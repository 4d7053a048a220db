package jobspec

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// setHealthProbe applies --health-cmd, --health-http and --health-tcp. Together they replace what the health check of job tests,
// and empty values remove that.
func (f *Flags) setHealthProbe(job *api.Job) error {
	h := &job.Healthcheck
	h.Test = nil
	h.HTTP = valueOf[string](f, "health-http")
	h.TCP = valueOf[string](f, "health-tcp")
	h.Disable = false
	if command := valueOf[string](f, "health-cmd"); command != "" {
		h.Test = []string{"CMD-SHELL", command}
	}
	return nil
}

// disableHealthcheck applies --no-healthcheck. It fails if another flag sets up a health check.
func (f *Flags) disableHealthcheck(job *api.Job, disable bool) error {
	job.Healthcheck.Disable = disable
	if !disable {
		return nil
	}
	for _, name := range []string{"start-period", "retries", "timeout", "interval", "tcp", "http", "cmd"} {
		if f.Given("health-" + name) {
			return exit.Usagef("--no-healthcheck and --health-%s cannot be used together", name)
		}
	}
	job.Healthcheck = api.Healthcheck{Disable: true}
	return nil
}
