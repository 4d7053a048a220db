package jobspec

import (
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// healthFlags are the flags for health checks. They are written as for docker run.
type healthFlags struct {
	command, http, tcp             string
	interval, timeout, startPeriod Seconds
	retries                        int
	disable                        bool
}

func (f *healthFlags) register(set *pflag.FlagSet) {
	set.StringVar(&f.command, "health-cmd", "", "find out with this `COMMAND` in a task whether it works: it exits with 0 then; a task that is not healthy any more is restarted")
	set.StringVar(&f.http, "health-http", "", "find out with a GET of `:PORT/PATH` by the node whether a task works; a status from 200 to 399 passes; a name before the port is sent as the header Host: example.org:8080/ready")
	set.StringVar(&f.tcp, "health-tcp", "", "find out by a connection of the node to `:PORT` whether a task works")
	set.Var(&f.interval, "health-interval", "how long to wait between two health checks (default: as the image says, or 30s)")
	set.Var(&f.timeout, "health-timeout", "how long a health check may take (default: as the image says, or 30s)")
	set.IntVar(&f.retries, "health-retries", 0, "after how many failures in a row a task is unhealthy (default: as the image says, or 3)")
	set.Var(&f.startPeriod, "health-start-period", "how long after its start the failures of a task do not count (default: as the image says, or 0s)")
	set.BoolVar(&f.disable, "no-healthcheck", false, "make no health checks, not even those of the image")
}

// setHealth sets in job what the flags of healthFlags say. What to check replaces what was checked
// before, and an empty value removes it.
func (f *Flags) setHealth(job *api.Job) error {
	h, given := &f.health, ""
	check := job.Healthcheck
	what := func() {
		if check.Test, check.HTTP, check.TCP = nil, h.http, h.tcp; h.command != "" {
			check.Test = []string{"CMD-SHELL", h.command}
		}
	}
	for _, flag := range []struct {
		name string
		set  func()
	}{
		{"health-cmd", what}, {"health-http", what}, {"health-tcp", what},
		{"health-interval", func() { check.Interval = api.Duration(h.interval) }},
		{"health-timeout", func() { check.Timeout = api.Duration(h.timeout) }},
		{"health-retries", func() { check.Retries = h.retries }},
		{"health-start-period", func() { check.StartPeriod = api.Duration(h.startPeriod) }},
	} {
		if f.set.Changed(flag.name) {
			given, check.Disable = flag.name, false
			flag.set()
		}
	}
	if f.set.Changed("no-healthcheck") {
		if h.disable && given != "" {
			return exit.Usagef("--no-healthcheck and --%s do not go together", given)
		}
		if check.Disable = h.disable; h.disable {
			check = api.Healthcheck{Disable: true}
		}
	}
	job.Healthcheck = check
	return nil
}
