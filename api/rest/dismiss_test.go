package rest_test

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

func (f *fake) DismissAlerts(context.Context, api.Dismissal) ([]api.Alert, error) {
	return []api.Alert{{
		ID: "rolled_back/web", Kind: api.AlertRolledBack, About: "job web", Job: "web", Since: noon, Dismissible: true,
		Message: "the update of web to version 2 has failed, and the job went back to the version before",
		Command: "orch history web -o wide",
	}}, nil
}
