// Package placement decides where the services of a Compose project must run, before orch deploy stores any job.
//
// The cluster places each job alone. It does not know that two services will share a volume, so the first of them to start
// would choose the machine for all. Nor does it know that a monitoring service is meant to show the machine on which the user
// deploys. A [Planner] makes these decisions for the whole project, and writes them into the jobs as constraints.
//
// The package does no I/O. The caller reads the nodes and volumes, prints [Planner.Notes], and creates the [NewVolumes].
package placement

import (
	"net"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// A Planner places the services of one project. Its methods change the services of Plan in place.
type Planner struct {
	Plan         *compose.Plan      // the services being deployed
	AllServices  []compose.Service  // all services of the Compose files if Plan has only some of them, else nil
	Jobs         map[string]api.Job // the project's jobs that the cluster has already, by name
	Host         api.Node           // the project's host: the node in Plan.NodeDir, or else the connected node; zero if not read yet
	HostHasPaths bool               // Host has the paths that services mount: the NodeDir names it, or orch deploy runs there
	DryRun       bool               // no volume will be created, so constraints have to show where the volumes would be

	Notes           []output.Message // output: tells the user what was decided, in order
	HostPermissions []string         // output: what Host has to allow (orch start --allow) for the services that were placed on it
}

// A Cluster is the state of the cluster on which the decisions of a [Planner] are based.
type Cluster struct {
	Nodes   []api.Node
	Volumes []api.VolumeCopy // the volume records of all nodes
}

// nodePrefix begins a constraint that names one node by its ID.
const nodePrefix = "node.id=="

// OnNode returns the constraint that lets a job run only on the node with the given ID.
func OnNode(id api.NodeID) string { return nodePrefix + string(id) }

// NodeOf returns the node that the first constraint of the form node.id==ID names, or "" if there is no such constraint.
func NodeOf(constraints []string) api.NodeID {
	for _, text := range constraints {
		if id, ok := strings.CutPrefix(text, nodePrefix); ok {
			return api.NodeID(id)
		}
	}
	return ""
}

// firstRemoteVolume returns the first volume that is stored on a different machine than p.Host, if there is one.
func (p *Planner) firstRemoteVolume(volumes []api.VolumeCopy, nodes []api.Node) (api.VolumeCopy, bool) {
	for _, volume := range volumes {
		if !p.isOnHostMachine(volume.Node, nodes) {
			return volume, true
		}
	}
	return api.VolumeCopy{}, false
}

// isOnHostMachine reports whether the node with the given ID is p.Host, or runs on the same machine.
func (p *Planner) isOnHostMachine(id api.NodeID, nodes []api.Node) bool {
	if id == p.Host.ID {
		return true
	}
	return slices.ContainsFunc(nodes, func(node api.Node) bool { return node.ID == id && sameMachine(node, p.Host) })
}

// sameMachine reports whether two nodes have the same host address, as agents do that share a Docker engine.
func sameMachine(a, b api.Node) bool {
	hostA, _, errA := net.SplitHostPort(a.Address)
	hostB, _, errB := net.SplitHostPort(b.Address)
	if errA != nil || errB != nil {
		return false
	}
	if hostA == hostB {
		return true
	}
	return net.ParseIP(hostA).IsLoopback() && net.ParseIP(hostB).IsLoopback()
}

func (p *Planner) report() output.Reporter { return output.Collect(&p.Notes) }
