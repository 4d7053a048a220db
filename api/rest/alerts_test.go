package rest_test

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

func oneAlert() api.Alert {
	return api.Alert{
		ID: "node_away/Je13fT97", Kind: api.AlertNodeAway, About: "node n2", Node: "n2", Since: noon,
		Message: "node n2 does not answer", Command: "orch nodes",
	}
}

func (f *fake) Alerts(context.Context) ([]api.Alert, error) { return []api.Alert{oneAlert()}, nil }
