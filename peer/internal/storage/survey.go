package storage

import (
	"context"
	"errors"
	"time"

	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/internal/survey"
	"github.com/exitae337/orchestergo/peer/volume/snapshot"
	"github.com/exitae337/orchestergo/runtime"
)

// Conditions returns what is wrong with the volumes and replicas on this node.
func (m *Manager) Conditions() []alerts.Condition { return m.survey.Conditions() }

// surveyConfig returns the configuration of a survey of those replicas and volumes that this node can have.
func (m *Manager) surveyConfig() survey.Config {
	cfg := survey.Config{View: m.state.View}
	if m.canCopy {
		cfg.SnapshotTime = func(ctx context.Context, volume string) (time.Time, error) {
			return m.replicator.SnapshotTime(ctx, []string{volume})
		}
		cfg.Damaged = func(ctx context.Context, volume string) (bool, error) {
			bad, err := m.replicator.Damaged(ctx, []string{volume})
			if errors.Is(err, snapshot.ErrDamaged) { // not even its names can be read
				return true, nil
			}
			return len(bad) > 0, err
		}
	}
	if d := state.DriverWith[runtime.VolumeDriver](m.state); d != nil {
		cfg.Lost = d.LostVolumes
		cfg.Find = func(ctx context.Context, volume string) (survey.Found, error) {
			return m.find(ctx, volume, lookedForSurvey)
		}
	}
	return cfg
}

// verifyAndTell reads a replica against its checksums, as [replicate.Replicator.Verify] does, and tells the survey of damage.
func (m *Manager) verifyAndTell(ctx context.Context, volume string, progress func(read, size int64) error) ([]string, error) {
	damaged, err := m.replicator.Verify(ctx, volume, progress)
	if len(damaged) > 0 {
		m.survey.Suspect(volume)
	}
	return damaged, err
}
