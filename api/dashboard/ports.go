package dashboard

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/api"
)

// maxPortLinks is how many ports a row of a table shows. A job can have hundreds.
const maxPortLinks = 4

// A portLink is a published port, and where a browser finds it.
type portLink struct {
	Text string
	URL  string // empty if nothing runs there, or if no browser on another machine can open it
	// Here is set if the node that serves the dashboard has the port on all its addresses. The script then replaces the host of URL
	// with the one by which the browser has reached that node, since nodes often know each other by private addresses.
	Here bool
}

// portLinks are the ports of a job or a task.
type portLinks []portLink

// Few returns as many of l as fit into a row.
func (l portLinks) Few() portLinks {
	if len(l) <= maxPortLinks {
		return l
	}
	return append(slices.Clone(l[:maxPortLinks-1]), portLink{Text: fmt.Sprintf("%d more", len(l)-maxPortLinks+1)})
}

// jobPorts returns the ports of a job with these tasks. They lead to a task that runs, by preference on the node that answers.
func jobPorts(j api.Job, tasks []api.Task, nodes []api.Node) portLinks {
	here := self(nodes).ID
	best := api.Task{Ports: j.Ports}
	for _, t := range tasks {
		if t.State == api.Running && t.Unknown == "" && (best.Node == "" || t.Node == here) {
			best = t
		}
	}
	return taskPorts(best, nodes)
}

// taskPorts returns the ports of a task. Those with mode ingress lead to the node that answers, and the others to the task's node.
func taskPorts(t api.Task, nodes []api.Node) (links portLinks) {
	for _, p := range t.Ports {
		if p.Published <= 0 {
			continue
		}
		link := portLink{Text: p.HostPort()}
		if p.Target > 0 {
			link.Text += "→" + strconv.Itoa(p.Target)
		}
		at := slices.IndexFunc(nodes, func(n api.Node) bool { return p.Ingress() && n.Self || !p.Ingress() && n.ID == t.Node })
		switch {
		case p.Protocol == "udp":
			link.Text += "/udp"
		case t.State == api.Running && at >= 0:
			link.URL, link.Here = portURL(p, nodes[at])
		}
		links = append(links, link)
	}
	return links
}

// portURL returns the address of a TCP port of n for a browser, and portLink.Here. The address is "" if the port is only on the
// loopback interface of a node that is not on it itself: a browser on loopback may well be at the far end of an SSH tunnel.
func portURL(p api.Port, n api.Node) (url string, here bool) {
	gossip, err := netip.ParseAddrPort(n.Address)
	if err != nil {
		return "", false
	}
	host := gossip.Addr()
	switch ip, err := netip.ParseAddr(p.HostIP); {
	case err != nil || ip.IsUnspecified():
		here = n.Self
	case ip.IsLoopback() && !host.IsLoopback():
		return "", false
	default:
		host = ip
	}
	scheme := "http"
	if inside := cmp.Or(p.Target, p.Published); inside == 443 || inside == 8443 || p.Published == 443 {
		scheme = "https"
	}
	return scheme + "://" + net.JoinHostPort(host.String(), strconv.Itoa(p.Published)) + "/", here
}

// self returns the node that answers, or the zero Node if it is not among nodes.
func self(nodes []api.Node) api.Node {
	if i := slices.IndexFunc(nodes, func(n api.Node) bool { return n.Self }); i >= 0 {
		return nodes[i]
	}
	return api.Node{}
}
