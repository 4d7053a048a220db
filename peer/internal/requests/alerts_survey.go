package requests

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/survey"
)

// UseSurvey hands over the survey, whose findings go into this node's report. It has to be called before the node runs.
func (rq *Requests) UseSurvey(s *survey.Survey) { rq.survey = s }

// jobConditions returns at once what only this node knows to be wrong with jobs and data, for its report.
func (rq *Requests) jobConditions(context.Context, *world.World) []alerts.Condition {
	if rq.survey == nil {
		return nil
	}
	return rq.survey.Conditions()
}

// alertsWait is how long a list of volumes waits for the alerts, which a node that has just started does not know yet.
const alertsWait = 100 * time.Millisecond

// noteGone gives each primary among all that its node has found to be gone the sentence of that alert, unless it has a reason already.
func (rq *Requests) noteGone(ctx context.Context, all []api.VolumeCopy) {
	ctx, cancel := context.WithTimeout(ctx, alertsWait)
	defer cancel()
	list, _ := rq.Alerts(ctx) // if it fails, only the reasons are missing
	for _, a := range list {
		if a.Kind != api.AlertCopyMissing {
			continue
		}
		for i, v := range all { // alerts about too few copies name no node, or that of a copy
			if v.Name == a.Volume && v.NodeName == a.Node && v.Used && v.Reason == "" {
				all[i].Reason = a.Message
			}
		}
	}
}
