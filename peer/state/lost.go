package state

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// lossEvery is how often a node that has lost its table checks whether it has one again.
const lossEvery = time.Second

// loss returns what the data directory says about a table file that was missing or damaged, or nil if none was.
func (s *State) loss() *world.TableLoss {
	dir := s.Config.Dir
	at, lost := dir.Lost()
	if !lost {
		return nil
	}
	l := &world.TableLoss{At: at, Dir: dir.Path}
	if kept := dir.DamagedTables(); len(kept) > 0 {
		l.DamagedFile = dir.File(kept[len(kept)-1])
	}
	return l
}

// WatchLoss tells the core when a table that was missing or damaged no longer counts as lost: another member has sent its records, or a
// person has deleted the file that notes the loss. It returns when ctx ends.
func (s *State) WatchLoss(ctx context.Context) error {
	for {
		s.lock()
		lost := s.core.Table.Loss() != nil
		back := s.core.TableRecovered(time.Now())
		s.unlock()
		if !lost {
			<-ctx.Done()
			return nil
		}
		if back {
			if err := s.tableIsBack(ctx); err != nil && ctx.Err() == nil {
				s.Log.WithError(err).Warn("failed to record that the cluster state was recovered")
			}
		}
		if _, still := s.Config.Dir.Lost(); !still {
			s.lock()
			s.core.Table.SetLoss(nil)
			s.unlock()
			s.Wake()
		}
		if !timing.Sleep(ctx, lossEvery) {
			return nil
		}
	}
}

// tableIsBack removes the file that notes the loss of the table, once the records that another member has sent are on disk.
func (s *State) tableIsBack(ctx context.Context) error {
	if err := s.Table.Flush(ctx); err != nil {
		return err
	}
	s.Log.Info("recovered the cluster state from another node")
	return s.Config.Dir.ForgetLost()
}
