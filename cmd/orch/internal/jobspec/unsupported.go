package jobspec

import (
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// unsupported has the flags of docker run that orch ignores or refuses, each with the key of a Compose file that means the same.
var unsupported = map[string]string{
	"annotation":            "annotations",
	"blkio-weight":          "blkio_config",
	"blkio-weight-device":   "blkio_config",
	"cgroup-parent":         "cgroup_parent",
	"cgroupns":              "cgroup",
	"cpu-period":            "cpu_period",
	"cpu-quota":             "cpu_quota",
	"cpu-rt-period":         "cpu_rt_period",
	"cpu-rt-runtime":        "cpu_rt_runtime",
	"cpu-shares":            "cpu_shares",
	"cpuset-cpus":           "cpuset",
	"cpuset-mems":           "cpuset",
	"device-cgroup-rule":    "device_cgroup_rules",
	"device-read-bps":       "blkio_config",
	"device-read-iops":      "blkio_config",
	"device-write-bps":      "blkio_config",
	"device-write-iops":     "blkio_config",
	"dns":                   "dns",
	"dns-opt":               "dns_opt",
	"dns-option":            "dns_opt",
	"dns-search":            "dns_search",
	"domainname":            "domainname",
	"health-start-interval": "healthcheck.start_interval",
	"ip":                    "networks.ipv4_address",
	"ip6":                   "networks.ipv6_address",
	"isolation":             "isolation",
	"link-local-ip":         "networks.link_local_ips",
	"mac-address":           "mac_address",
	"memory-swap":           "memswap_limit",
	"memory-swappiness":     "mem_swappiness",
	"oom-kill-disable":      "oom_kill_disable",
	"oom-score-adj":         "oom_score_adj",
	"storage-opt":           "storage_opt",
	"use-api-socket":        "use_api_socket",
	"userns":                "userns_mode",
	"uts":                   "uts",
}

// defaults has the values of such flags that change nothing.
var defaults = map[string]string{"cgroupns": "private", "isolation": "default", "oom-kill-disable": "false", "use-api-socket": "false"}

// registerUnsupported adds those flags, hidden from the help.
func registerUnsupported(set *pflag.FlagSet) {
	for name := range unsupported {
		if defaults[name] == "false" {
			set.Bool(name, false, "")
		} else {
			set.String(name, "", "")
		}
		set.Lookup(name).Hidden = true
	}
}

// checkUnsupported warns of the flags that are ignored, and fails for one that is refused.
func (f *Flags) checkUnsupported(*api.Job) error {
	for _, name := range slices.Sorted(maps.Keys(unsupported)) {
		if f.set.Lookup(name).Value.String() == defaults[name] || !f.set.Changed(name) {
			continue
		}
		if err := f.likeKey("--"+name, unsupported[name]); err != nil {
			return exit.Usagef("%s", err)
		}
	}
	return nil
}

// likeKey treats a flag or an option as orch deploy treats a key of a service: it notes a warning, or fails.
func (f *Flags) likeKey(given, key string) error {
	text, refused := compose.Unsupported(key)
	if refused {
		return fmt.Errorf("%s: %s", given, text)
	}
	f.warn(given, text)
	return nil
}

func (f *Flags) warn(given, text string) {
	if line := given + ": " + text; !slices.Contains(f.warnings, line) {
		f.warnings = append(f.warnings, line)
	}
}

// Warnings returns a line for each flag or option that [Flags.Job] and [Flags.Change] have ignored.
func (f *Flags) Warnings() []string { return f.warnings }
