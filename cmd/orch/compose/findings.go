package compose

import (
	"slices"
	"strings"
)

// Warnings returns the findings that are not refused, and that ask the reader to do something. It omits those of [Plan.SELinuxWarnings].
func (p Plan) Warnings() []Finding {
	fixed := slices.ContainsFunc(p.Findings,
		func(f Finding) bool { return subject(f.Key) == "ipv4_address" || subject(f.Key) == "ipv6_address" })
	return slices.DeleteFunc(slices.Clone(p.Findings), func(f Finding) bool {
		repeated := fixed && subject(f.Key) == "ipam" // the warning about the addresses says the same
		return f.Refused || f.selinux || repeated
	})
}

// SELinuxWarnings returns the warnings that matter only if a node uses SELinux.
func (p Plan) SELinuxWarnings() []Finding {
	return slices.DeleteFunc(slices.Clone(p.Findings), func(f Finding) bool { return !f.selinux })
}

// Finding is a warning or a refusal about a key of the Compose files that orch does not apply as it is written.
type Finding struct {
	Where   string // FILE:LINE, or ""
	Key     string // such as "services.web.gpus"
	Text    string
	Refused bool     // the project cannot run like this
	Also    []string // FILE:LINE of the same key in other services with the same warning

	selinux bool // the warning matters only on a machine that enforces SELinux
}

// String returns the finding as one line.
func (f Finding) String() string {
	s := f.Key + ": " + f.Text
	if f.Where != "" {
		s = f.Where + ": " + s
	}
	if len(f.Also) > 0 {
		s += " (also " + strings.Join(f.Also, ", ") + ")"
	}
	return s
}

// busyDomains are the top-level domains in which almost every word is a host that programs may need. Hundreds of common words,
// such as blog and shop, are domains too, but nobody misses db.shop.
var busyDomains = []string{"com", "io", "net", "org"}

// Hidden returns a host name of the internet that a service of p would shadow for all containers of the cluster, such as
// redis.io for the service redis of the project io. It returns "" if no program is likely to need such a name.
func (p Plan) Hidden() string {
	if !slices.Contains(busyDomains, p.Project) || len(p.Services) == 0 {
		return ""
	}
	return p.Services[0].Name + "." + p.Project
}
