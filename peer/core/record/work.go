package record

import (
	"cmp"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// PortsOn returns a copy of ports in which those of one node that have no address have ip.
func PortsOn(ip string, ports []api.Port) []api.Port {
	out := slices.Clone(ports)
	for i := range out {
		if !out[i].Ingress() {
			out[i].HostIP = cmp.Or(out[i].HostIP, ip)
		}
	}
	return out
}
