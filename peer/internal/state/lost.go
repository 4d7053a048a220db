package state

import (
	"context"
	"time"

	"github.com/exitae337/orchestergo/peer/core/world"
)

// lossEvery is how often a node whose table is lost looks whether that is over.
const lossEvery = time.Second

// loss returns what the data directory says about a lost table, or nil.
func (p *State) loss() *world.TableLoss {
	dir := p.Config.Dir
	at, lost := dir.Lost()
	if !lost {
		return nil
	}
	l := &world.TableLoss{At: at, Dir: dir.Path}
	if kept := dir.DamagedTables(); len(kept) > 0 {
		l.Damaged = dir.File(kept[len(kept)-1])
	}
	return l
}

// WatchLoss ends the state of a lost table when another member has given it back, or a person has deleted the file that notes
// it. It returns when ctx ends.
func (p *State) WatchLoss(ctx context.Context) error {
	for {
		p.Lock()
		lost, back := p.Core.Loss() != nil, p.Core.TableIsBack(time.Now())
		p.Unlock()
		if !lost {
			<-ctx.Done()
			return nil
		}
		if back {
			if err := p.tableIsBack(ctx); err != nil && ctx.Err() == nil {
				p.Log.WithError(err).Warn("the table is back, but that cannot be noted")
			}
		}
		if _, still := p.Config.Dir.Lost(); !still {
			p.Lock()
			p.Core.SetLoss(nil)
			p.Unlock()
			p.Wake()
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(lossEvery):
		}
	}
}

// tableIsBack removes the note once the records that have come back are on disk.
func (p *State) tableIsBack(ctx context.Context) error {
	if err := p.Replica.Flush(ctx); err != nil {
		return err
	}
	p.Log.Info("another member has given the table back")
	return p.Config.Dir.ForgetLost()
}
