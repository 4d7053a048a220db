package requests

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// Services lists the services, see api.Service.
func (p *Requests) Services(ctx context.Context) ([]api.NamedService, error) {
	all := status.Services(p.World())
	p.addFaults(ctx, all)
	return all, nil
}

// NamedService returns one service, see api.Service.
func (p *Requests) NamedService(ctx context.Context, name string) (api.NamedService, error) {
	s, err := api.FindService(status.Services(p.World()), name)
	if err != nil {
		return s, err
	}
	return *p.withFaults(ctx, s), nil
}

// serviceOf returns how others reach a job, or nil if it is no service.
func (p *Requests) serviceOf(ctx context.Context, job string) *api.NamedService {
	all := status.Services(p.World())
	if at := slices.IndexFunc(all, func(s api.NamedService) bool { return s.Job == job }); at >= 0 {
		return p.withFaults(ctx, all[at])
	}
	return nil
}

// withFaults is addFaults for one service.
func (p *Requests) withFaults(ctx context.Context, s api.NamedService) *api.NamedService {
	one := []api.NamedService{s}
	p.addFaults(ctx, one)
	return &one[0]
}

// refusalTold is for how long users are told of a refused connection.
const refusalTold = 10 * time.Minute

// addFaults adds to services the ingress ports that any node cannot open, and the other ports that this one cannot. It also adds
// what this node has refused to carry to them, unless it has since carried something to the same port.
func (p *Requests) addFaults(ctx context.Context, services []api.NamedService) {
	closed, stats := p.closedPorts(ctx, services), p.names.Stats()
	for i := range services {
		s := &services[i]
		own := stats[s.Job]
		for _, c := range closed {
			if slices.ContainsFunc(s.Ingress, func(port api.Port) bool { return port.Published == c.Port }) {
				s.ClosedPorts = append(s.ClosedPorts, c)
			}
		}
		told := slices.Concat([]string{s.Reason}, s.ClosedPortsText(), own.InnerFaults)
		if own.Refusal != "" && !own.Answers && time.Since(own.RefusedAt) < refusalTold {
			told = append(told, fmt.Sprintf("%s refused a connection at %s: %s", p.Config.Name, own.RefusedAt.UTC().Format(time.TimeOnly), own.Refusal))
		}
		s.Reason = reason.Join(told...)
	}
}

// portsPerQuestion is how many ports fit into one question.
const portsPerQuestion = 128

// closedPorts asks all live nodes which ingress ports of the services they cannot open. The result is sorted by port and node.
func (p *Requests) closedPorts(ctx context.Context, services []api.NamedService) (closed []api.ClosedPort) {
	var ports []string
	for _, s := range services {
		for _, port := range s.Ingress {
			ports = append(ports, net.JoinHostPort(port.HostIP, strconv.Itoa(port.Published)))
		}
	}
	for some := range slices.Chunk(ports, portsPerQuestion) {
		closed = append(closed, listFromAll(ctx, p, rpc.Question{Op: rpc.ClosedPorts, Names: some}, func(a rpc.Answer) []api.ClosedPort { return a.Closed })...)
	}
	slices.SortFunc(closed, func(a, b api.ClosedPort) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.NodeName, b.NodeName), cmp.Compare(a.Node, b.Node))
	})
	return closed
}

// ownClosedPorts answers the question talk.ClosedPorts. It leaves out what is no port.
func (p *Requests) ownClosedPorts(asked []string) (closed []api.ClosedPort) {
	var ports []api.Port
	for _, at := range asked {
		host, port, _ := net.SplitHostPort(at) // after an error, port is empty
		if number, err := strconv.ParseUint(port, 10, 16); err == nil {
			ports = append(ports, api.Port{HostIP: host, Published: int(number)})
		}
	}
	for port, why := range p.names.Closed(ports) {
		closed = append(closed, api.ClosedPort{Port: port, Node: p.ID, NodeName: p.Config.Name, Reason: why})
	}
	return closed
}
