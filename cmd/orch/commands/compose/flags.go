package compose

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// seconds is the value of a flag that takes a whole number of seconds.
type seconds struct {
	duration time.Duration
	given    bool
}

func secondsOf(d time.Duration) seconds { return seconds{duration: d, given: true} }

func (s seconds) String() string { return fmt.Sprintf("%.0fs", s.duration.Seconds()) }

// or returns s as a timeout, or usual if the flag was not given.
func (s seconds) or(usual time.Duration) progress.Timeout {
	if !s.given {
		return progress.Timeout{Limit: usual}
	}
	return progress.Timeout{Limit: s.duration, Explicit: true}
}

// asStopTimeout returns s for [jobops.Changer.StopTimeout].
func (s seconds) asStopTimeout() (*api.Duration, error) {
	if !s.given {
		return nil, nil
	}

	o := api.WriteOptions{StopTimeout: new(api.Duration(s.duration))}
	if err := o.Validate(); err != nil {
		return nil, invalidFlag("-t, --stop-timeout", s.String(), err)
	}
	return o.StopTimeout, nil
}

// secondsFlag adds a flag that takes a whole number of seconds, and stores it in to.
func secondsFlag(f *pflag.FlagSet, to *seconds, name, letter, usage string) {
	f.FuncP(name, letter, usage, func(given string) error {
		n, err := strconv.ParseUint(given, 10, 31)
		if err != nil {
			return fmt.Errorf("%.40q is not a number of seconds", given)
		}
		*to = secondsOf(time.Duration(n) * time.Second)
		return nil
	})
}

func stopTimeoutFlag(f *pflag.FlagSet, to *seconds) {
	secondsFlag(f, to, "timeout", "t", "`SECONDS` to wait before killing tasks (default: stop_grace_period)")
}

// invalidFlag returns the error for a value that is checked only when it is used, in the words that other wrong flags get.
func invalidFlag(flag, value string, err error) error {
	return exit.Usagef("invalid argument %q for %q flag: %v", value, flag, err)
}

// nonEmpty returns the values of a flag without the empty ones, which scripts pass for variables that are not set.
func nonEmpty(values []string) []string {
	return filter(values, func(v string) bool { return v != "" })
}
