package monitor

import (
	"context"

	"github.com/exitae337/orchestergo/peer/internal/images"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/internal/survey"
	"github.com/exitae337/orchestergo/runtime"
)

// surveyImages returns a survey of the images that jobs need. It finds nothing if transfers is nil.
func surveyImages(s *state.State, transfers *images.Images) *survey.Survey {
	cfg := survey.Config{View: s.View}
	if d := state.DriverWith[runtime.ImageDriver](s); d != nil && transfers != nil {
		cfg.Driver = d.Name()
		cfg.Missing = func(ctx context.Context, image string, askRegistry bool) bool {
			pull := "never"
			if askRegistry {
				pull = "missing"
			}
			return transfers.Missing(ctx, image, pull, s.PeersWithDriver(s.View(), d.Name()))
		}
	}
	return survey.New(cfg)
}
