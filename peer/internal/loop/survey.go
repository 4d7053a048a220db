package loop

import (
	"context"

	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/internal/survey"
	"github.com/exitae337/orchestergo/runtime"
)

// openSurvey makes the survey, for those of replicas, volumes and images that this node can have.
func (l *Loop) openSurvey(cfg survey.Config) {
	if d := state.DriverWith[runtime.ImageDriver](l.state); d != nil && l.Images != nil {
		cfg.Driver = d.Name()
		cfg.Missing = func(ctx context.Context, image string, askRegistry bool) bool {
			pull := "never"
			if askRegistry {
				pull = "missing"
			}
			return l.Images.Missing(ctx, image, pull, l.state.PeersWithDriver(l.state.View(), d.Name()))
		}
	}
	l.Survey = survey.New(cfg)
}

// runSurvey looks for faults of replicas and images, until ctx ends.
func (l *Loop) runSurvey(ctx context.Context) error {
	l.Survey.Run(ctx)
	return nil
}
