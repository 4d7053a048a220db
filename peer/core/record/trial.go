package record

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// MissingPort returns the port on which an attempt has to listen, and does not, so that a published port
// answers as before. It returns 0 if there is none.
func (a *Assignment) MissingPort(spec *api.Job) int {
	before, open := ParsePorts(a.RequiredPorts), ParsePorts(a.Listens)
	for _, p := range spec.Ports {
		if IsTCP(p) && slices.Contains(before, p.Published) && !slices.Contains(open, TargetOf(p)) {
			return TargetOf(p)
		}
	}
	return 0
}

func IsTCP(p api.Port) bool { return cmp.Or(p.Protocol, "tcp") == "tcp" }

// TargetOf returns the port of the task to which p leads.
func TargetOf(p api.Port) int { return cmp.Or(p.Target, p.Published) }
