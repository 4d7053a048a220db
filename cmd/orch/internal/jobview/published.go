package jobview

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// fewPorts is how many ports of a job a deploy prints. orch services lists all.
const fewPorts = 3

// schemes has the container ports on which web servers usually listen. Other ports are printed without a scheme.
var schemes = map[int]string{80: "http://", 3000: "http://", 5000: "http://", 8000: "http://", 8080: "http://", 443: "https://"}

// publishedPorts prints an address for the published TCP ports of the jobs. If a request fails, it prints nothing.
func (w Write) publishedPorts(ctx context.Context, c console.Client) {
	if w.Detached || !slices.ContainsFunc(w.Jobs, func(job api.Job) bool { return len(job.Ports) > 0 }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, console.RequestTimeout)
	defer cancel()
	services, _ := c.Services(ctx)
	nodes, _ := c.Nodes(ctx)

	for _, job := range w.Jobs {
		at := slices.IndexFunc(services, func(s api.NamedService) bool { return s.Job == job.Name })
		if at < 0 {
			continue
		}
		ports := slices.DeleteFunc(slices.Clone(job.Ports), func(p api.Port) bool { return p.Protocol != "tcp" || p.Published == 0 })
		for _, port := range ports[:min(len(ports), fewPorts)] {
			i := slices.IndexFunc(nodes, func(node api.Node) bool { return servesPort(node, services[at], port) })
			if i < 0 {
				continue
			}
			host, _, _ := net.SplitHostPort(nodes[i].Address)
			host = cmp.Or(port.HostIP, host)
			where := "node " + nodes[i].Name
			if net.ParseIP(host).IsLoopback() {
				where = "reachable only from " + where + " itself"
			}
			address := net.JoinHostPort(host, strconv.Itoa(port.Published))
			w.Report.Notef("%s is published at %s%s (%s)", job.Name, schemes[port.Target], address, where)
		}
	}
}

// servesPort reports whether to print the node's address for a port. For an ingress port that is the responding node, which the user is
// known to reach.
func servesPort(node api.Node, s api.NamedService, port api.Port) bool {
	if !port.Ingress() {
		return slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Ready && t.Node == node.ID })
	}
	isReady := slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Ready })
	isClosed := slices.ContainsFunc(s.ClosedPorts, func(c api.ClosedPort) bool { return c.Node == node.ID && c.Port == port.Published })
	return node.Self && isReady && !isClosed && slices.ContainsFunc(s.Ingress, port.Collides)
}
