package loop

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/internal/survey"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// openSurvey makes the survey, for those of replicas, volumes and images that this node can have.
func (l *Loop) openSurvey() {
	cfg := survey.Config{View: l.state.View}
	if l.replicator != nil {
		cfg.SnapshotTime = func(ctx context.Context, volume string) (time.Time, error) {
			return l.replicator.SnapshotTime(ctx, []string{volume})
		}
		cfg.Damaged = func(ctx context.Context, volume string) (bool, error) {
			bad, err := l.replicator.Damaged(ctx, []string{volume})
			if errors.Is(err, snapshot.ErrDamaged) { // not even its names can be read
				return true, nil
			}
			return len(bad) > 0, err
		}
	}
	if d := state.DriverWith[runtime.VolumeDriver](l.state); d != nil {
		cfg.Lost = d.LostVolumes
		cfg.Find = func(ctx context.Context, volume string) (survey.Found, error) {
			return l.find(ctx, volume, lookedForSurvey)
		}
	}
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

// verifyAndTell reads a replica against its checksums, as [replicate.Replicator.Verify] does, and tells the survey of damage.
func (l *Loop) verifyAndTell(ctx context.Context, volume string, progress func(read, size int64) error) ([]string, error) {
	damaged, err := l.replicator.Verify(ctx, volume, progress)
	if len(damaged) > 0 {
		l.Survey.Suspect(volume)
	}
	return damaged, err
}
