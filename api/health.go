package api

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Healthcheck says how to find out whether a task that runs also works. A task that was
// healthy since its start, and is not any more, is restarted, and after some restarts placed elsewhere.
// Names and values are those of Compose. What is empty is as the image says, or as Docker has it by
// default.
type Healthcheck struct {
	// Test is a command in the task that exits with 0 if the task works: ["CMD", PROGRAM, ARGUMENT...], or ["CMD-SHELL", LINE] for
	// a line of the shell, where more words are its $0, $1 and so on.
	Test []string `json:"test,omitempty"`
	// HTTP is a port and path of the task that the node asks for with a GET: ":8080/ready". A name before the port is sent as the
	// header Host. A status from 200 to 399 passes.
	HTTP        string   `json:"http,omitempty"`
	TCP         string   `json:"tcp,omitempty"`          // a port of the task to which the node connects: ":5432"
	Interval    Duration `json:"interval,omitempty"`     // between two checks; 30s by default
	Timeout     Duration `json:"timeout,omitempty"`      // how long a check may take before it has failed; 30s by default
	Retries     int      `json:"retries,omitempty"`      // after how many failures in a row the task is unhealthy; 3 by default
	StartPeriod Duration `json:"start_period,omitempty"` // how long after the start of the task failures do not count; 0s by default
	Disable     bool     `json:"disable,omitempty"`      // make no checks, not even those of the image
}

// IsZero reports whether no field of h is set, so that the image decides about health checks.
func (h Healthcheck) IsZero() bool {
	defaultTiming := h.Interval == 0 && h.Timeout == 0 && h.Retries == 0 && h.StartPeriod == 0
	return len(h.Test) == 0 && !h.ByNode() && defaultTiming && !h.Disable
}

// ByNode reports whether the node makes the check itself, from outside of the task.
func (h Healthcheck) ByNode() bool { return h.HTTP != "" || h.TCP != "" }

// Port returns the port of the task that the node checks. It returns 0 if there is none, or it is not
// valid.
func (h Healthcheck) Port() int {
	of, _, _ := strings.Cut(h.HTTP, "/")
	of += h.TCP
	n, err := strconv.ParseUint(of[strings.LastIndex(of, ":")+1:], 10, 16)
	if err != nil || !strings.Contains(of, ":") {
		return 0
	}
	return int(n)
}

// spec returns h in its canonical form, in which Disable stands for the test ["NONE"] of Compose.
func (h Healthcheck) spec() Healthcheck {
	h.Test = append([]string(nil), h.Test...)
	if slices.Equal(h.Test, []string{"NONE"}) {
		h.Test, h.Disable = nil, true
	}
	return h
}

// validateHealthcheck checks how the health of the tasks is found out.
func (j Job) validateHealthcheck(bad *fieldErrors) {
	h := j.Healthcheck.spec()
	if h.Disable {
		h.Disable = false
		if !h.IsZero() {
			bad.add("healthcheck/disable", "cannot be combined with other health check options")
		}
		return
	}
	kinds := 0
	for _, given := range []bool{len(h.Test) > 0, h.HTTP != "", h.TCP != ""} {
		if given {
			kinds++
		}
	}
	switch {
	case kinds > 1:
		bad.add("healthcheck", "only one of test, http and tcp can be set")
		return
	case kinds == 0 && j.Driver == "process" && !h.IsZero():
		bad.add("healthcheck", "test, http or tcp is required: a process has no image to provide a default check")
	}
	h.validateProbe(bad)
	h.validateTiming(bad)
}

// validateProbe checks what a health check runs or connects to.
func (h Healthcheck) validateProbe(bad *fieldErrors) {
	u, err := url.ParseRequestURI("http://" + h.HTTP)
	validURL := err == nil && u.User == nil && !strings.Contains(h.HTTP, "#")
	if h.HTTP != "" && (!validURL || h.Port() == 0) {
		bad.add("healthcheck/http",
			"invalid value %.80q: expected a port and path, such as :8080/ready, or example.org:8080/ready to set the Host header",
			h.HTTP)
	}
	if h.TCP != "" && (h.Port() == 0 || h.TCP[0] != ':') {
		bad.add("healthcheck/tcp", "invalid value %.80q: expected a port, such as :5432", h.TCP)
	}
	checkWords(bad, "healthcheck/test", h.Test)
	isCommand := len(h.Test) > 1 && h.Test[1] != "" && (h.Test[0] == "CMD" || h.Test[0] == "CMD-SHELL")
	if len(h.Test) > 0 && !isCommand {
		bad.add("healthcheck/test", `expected ["CMD", PROGRAM, ARGUMENT...] or ["CMD-SHELL", LINE]`)
	}
}

// validateTiming checks how often and how long a health check is made.
func (h Healthcheck) validateTiming(bad *fieldErrors) {
	for _, d := range []struct {
		name  string
		value Duration
	}{{"interval", h.Interval}, {"start_period", h.StartPeriod}, {"timeout", h.Timeout}} {
		if d.value != 0 && (time.Duration(d.value) < time.Millisecond || time.Duration(d.value) > day) {
			bad.add("healthcheck/"+d.name, "must be from 1ms to %s, or 0 for the default", Duration(day))
		}
	}
	if h.Retries < 0 || h.Retries > 1000 {
		bad.add("healthcheck/retries", "must be from 1 to 1000, or 0 for the default")
	}
}
