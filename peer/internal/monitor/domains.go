package monitor

import (
	"context"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
)

// Domains lists the names that jobs have as domains, see api.DomainServer.
func (m *Monitor) Domains(ctx context.Context) ([]api.DomainStatus, error) {
	all, err := m.network.DomainStatuses(ctx)
	if err != nil || len(all) == 0 {
		return all, err
	}
	list, _ := m.Alerts(ctx) // if it fails, no requests are known to fail
	for i := range all {
		alerts.MarkFailing(&all[i], list)
	}
	return all, nil
}
