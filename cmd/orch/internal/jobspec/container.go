package jobspec

import (
	"cmp"
	"errors"
	"path"
	"strings"

	"github.com/docker/go-units"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// setSecurityOpts applies --security-opt, refuses a profile, and warns of each value that orch ignores.
func (f *Flags) setSecurityOpts(job *api.Job, words []string) error {
	for _, word := range filled(words) {
		if gain, known := api.ParseSecurityOpt(word); known {
			job.NewPrivileges = gain
		} else if compose.IsSecurityProfile(word) {
			return exit.Usagef("--security-opt %.80s: %s", word, compose.RefusedProfile)
		} else {
			f.warn("--security-opt "+word, compose.SecurityOptWarning(word, "--privileged"))
		}
	}
	return nil
}

// setGPUs applies --gpus.
func (*Flags) setGPUs(job *api.Job, text string) (err error) {
	job.GPUs, err = api.ParseGPUs(text)
	if err != nil {
		return exit.Usagef("--gpus %s", err)
	}
	return nil
}

// parseBytesOrZero is [api.ParseBytes], but takes "" for 0.
func parseBytesOrZero(text string) (api.Bytes, error) { return api.ParseBytes(cmp.Or(text, "0")) }

// parsePairs replaces *to with words, the values K=V of the flag of that name. K alone has an empty value.
func parsePairs(name string, words []string, to *map[string]string) error {
	*to = map[string]string{}
	for _, word := range filled(words) {
		key, value, _ := strings.Cut(word, "=")
		if key == "" {
			return exit.Usagef("--%s %q: the name is missing (K=V)", name, word)
		}
		(*to)[key] = value
	}
	return nil
}

// setLogging sets the log driver and its options. A new driver begins without options.
func (f *Flags) setLogging(job *api.Job) error {
	l := job.Logging
	if f.Given("log-driver") {
		l = api.Logging{Driver: valueOf[string](f, "log-driver")}
	}
	if f.Given("log-opt") {
		if err := parsePairs("log-opt", valueOf[[]string](f, "log-opt"), &l.Options); err != nil {
			return err
		}
	}
	logging, ok := compose.Logging(l.Driver, l.Options)
	if !ok {
		return exit.Usagef("--log-driver %s: %s", l.Driver, compose.RefusedLogDriver)
	}
	job.Logging = logging
	return nil
}

// setUlimits replaces the ulimits of job with those of --ulimit.
func (*Flags) setUlimits(job *api.Job, words []string) error {
	job.Ulimits = map[string]api.Ulimit{}
	for _, word := range filled(words) {
		l, err := units.ParseUlimit(word)
		if err != nil {
			return exit.Usagef("invalid --ulimit %q: expected NAME=SOFT or NAME=SOFT:HARD, such as nofile=1024:2048; "+
				"SOFT must not exceed HARD, and -1 means unlimited", word)
		}
		job.Ulimits[l.Name] = api.Ulimit{Soft: l.Soft, Hard: l.Hard}
	}
	return nil
}

// setDevices replaces the devices of job with those of --device. GPUs among them replace the GPUs of job.
func (*Flags) setDevices(job *api.Job, words []string) error {
	var devices []api.Device
	if err := parseAll("--device", words, parseDevice, &devices); err != nil || len(devices) == 0 {
		return err
	}
	paths, gpus, err := compose.SplitDevices(devices)
	if err != nil {
		return exit.Usagef("--device %s", err)
	}
	job.Devices = paths
	if !gpus.IsZero() {
		job.GPUs = gpus
	}
	return nil
}

// parseDevice reads SOURCE[:TARGET][:PERMISSIONS], as docker does.
func parseDevice(s string) (api.Device, error) {
	parts := strings.Split(s, ":")
	d := api.Device{Source: parts[0], Target: parts[0], Permissions: "rwm"}
	switch {
	case len(parts) > 3 || parts[0] == "":
		return d, errors.New("expected DEVICE, DEVICE:TARGET or DEVICE:TARGET:rwm")
	case len(parts) == 3:
		d.Target, d.Permissions = parts[1], parts[2]
	case len(parts) == 2 && path.IsAbs(parts[1]):
		d.Target = parts[1]
	case len(parts) == 2:
		d.Permissions = parts[1]
	}
	return d, nil
}
