package compose

import (
	"slices"
	"strings"
)

// Warnings returns the findings that are not refused, and that ask the reader to do something. Those about SELinux count only
// if selinux is set, which means that this machine enforces it.
func (p Plan) Warnings(selinux bool) []Finding {
	fixed := slices.ContainsFunc(p.Findings, func(f Finding) bool { return subject(f.Key) == "ipv4_address" || subject(f.Key) == "ipv6_address" })
	return slices.DeleteFunc(slices.Clone(p.Findings), func(f Finding) bool {
		return f.Refused ||
			!selinux && strings.Contains(f.Text, "SELinux") ||
			fixed && subject(f.Key) == "ipam" // the warning about the addresses says the same
	})
}
