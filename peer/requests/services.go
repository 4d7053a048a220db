package requests

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
)

// Services lists the services, see api.Service.
func (p *Requests) Services(context.Context) ([]api.NamedService, error) {
	all := p.World().Services()
	p.addTraffic(all)
	return all, nil
}

// NamedService returns one service, see api.Service.
func (p *Requests) NamedService(ctx context.Context, name string) (api.NamedService, error) {
	all, err := p.Services(ctx)
	if err != nil {
		return api.NamedService{}, err
	}
	return api.FindService(all, name)
}

// serviceOf returns how others reach a job, or nil if it is no service.
func (p *Requests) serviceOf(ctx context.Context, job string) *api.NamedService {
	all, _ := p.Services(ctx) // it reads only this node's table
	if at := slices.IndexFunc(all, func(s api.NamedService) bool { return s.Job == job }); at >= 0 {
		return &all[at]
	}
	return nil
}

// refusalTold is for how long users are told of a refused connection.
const refusalTold = 10 * time.Minute

// addTraffic adds to services what this node has refused to carry to them, unless it has since carried something to the
// same port, and the ports that it cannot open.
func (p *Requests) addTraffic(services []api.NamedService) {
	stats := p.names.Stats()
	for i := range services {
		s := &services[i]
		own := stats[s.Job]
		told := append([]string{s.Reason}, own.Faults...)
		if own.Refusal != "" && !own.Answers && time.Since(own.RefusedAt) < refusalTold {
			told = append(told, fmt.Sprintf("%s refused a connection at %s: %s", p.Config.Name, own.RefusedAt.UTC().Format(time.TimeOnly), own.Refusal))
		}
		s.Reason = core.Also(told...)
	}
}
