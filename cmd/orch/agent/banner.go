package agent

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/gossip/presence"
)

// printBanner prints the node's addresses, drivers and capacity at start and, for a new cluster, how to add a node. It does not
// print the token, since the output of an agent ends up in logs.
func (a *agent) printBanner(l net.Listener) {
	n, w := a.node, a.Stdout
	gossipAddr, peerAddr := n.Addresses()
	advertised, gossipPort, _ := net.SplitHostPort(gossipAddr)
	_, peerPort, _ := net.SplitHostPort(peerAddr)
	cluster := "cluster " + n.to.secret.ClusterID()
	switch {
	case n.to.fresh:
		cluster = "new " + cluster
	case n.to.timeout > 0:
		cluster = "joined " + cluster
	}
	fmt.Fprintf(w, "orch %s  node %s (%s)  %s\n", a.Version.Version, a.name(), n.ID.Short(), cluster)
	fmt.Fprintf(w, "listening  gossip %s tcp+udp   peers :%s tcp   api %s\n", gossipAddr, peerPort, a.apiURL(l))
	fmt.Fprintf(w, "advertise  %s (%s)", advertised, a.known.at.Note)
	if others := a.known.at.Others; len(others) > 0 {
		fmt.Fprintf(w, "  also available: %s   to switch: --advertise %s", strings.Join(others, ", "), otherChoice(others[0], a.known.at.Note))
	}
	fmt.Fprintln(w)
	fmt.Fprintf(w, "drivers    %s   capacity %s cpus, %s   peers %d\n",
		a.driverList(), a.Capacity.CPUs, a.Capacity.Memory, n.View().Known-1)
	if a.PublishOn.IsValid() {
		fmt.Fprintf(w, "ports      published on %s, unless a job names another address\n", a.PublishOn)
	}
	if networks := n.describeNetworks(); networks != "" {
		fmt.Fprintln(w, "networks   "+networks)
	}
	if !n.to.fresh {
		return
	}
	join := advertised
	if gossipPort != strconv.Itoa(presence.DefaultGossipPort) {
		join = gossipAddr
	}
	login, token := advertised, "orch token"
	if os.Geteuid() == 0 {
		login = "root@" + login
	}
	if a.OwnDataDir {
		token += " --data-dir " + a.dir.Path
	}
	fmt.Fprintf(w, "To add a node (it must be able to reach this host on ports %s tcp+udp and %s tcp):\n", gossipPort, peerPort)
	fmt.Fprintf(w, "  ssh %s %s | ssh root@NEW orch join %s --token-file -\n", login, token, join)
	fmt.Fprintf(w, "Or run this on the new host, and paste the token when prompted:\n  orch join %s\n", join)
}

// otherChoice returns the value of --advertise that selects other, an address that was not chosen and is written "ADDRESS
// (INTERFACE)". Note is the explanation of the chosen address, which begins with its interface.
func otherChoice(other, note string) string {
	addr, name, _ := strings.Cut(strings.TrimSuffix(other, ")"), " (")
	if strings.HasPrefix(note, name+", ") {
		return addr // naming the interface would choose its first address again
	}
	return name
}

// apiURL returns the URL at which clients reach the API that listens on l.
func (a *agent) apiURL(l net.Listener) string {
	if strings.HasPrefix(a.API, unixScheme) {
		return a.API
	}
	host, _, _ := net.SplitHostPort(a.API)
	listening, port, _ := net.SplitHostPort(l.Addr().String()) // the port was chosen now if it was 0
	scheme := "https://"
	if IsLocalOnly(a.API) {
		scheme = "http://"
	}
	return scheme + net.JoinHostPort(cmp.Or(host, listening), port)
}

// driverList returns the banner's list of all drivers, each marked "(ok)" or "(off)".
func (a *agent) driverList() string {
	var parts []string
	for _, name := range Drivers {
		d, ok := a.drivers[name]
		v, versioned := d.(interface{ EngineVersion() string })
		switch {
		case !ok:
			parts = append(parts, name+" (off)")
		case versioned && v.EngineVersion() != "":
			parts = append(parts, name+" "+v.EngineVersion()+" (ok)")
		default:
			parts = append(parts, name+" (ok)")
		}
	}
	return strings.Join(parts, "   ")
}
