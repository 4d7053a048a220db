package requests

import (
	"context"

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
