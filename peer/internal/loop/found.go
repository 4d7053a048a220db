package loop

import (
	"context"
	"errors"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/peer/internal/survey"
	"github.com/exitae337/orchestergo/runtime"
)

// find returns what an earlier cluster has left on this node under the name of a volume, of which the engine has no record. Volumes that
// orch has not made are not its business, and neither are those of a cluster that is rehearsed beside.
func (l *Loop) find(ctx context.Context, name string) (none survey.Found, err error) {
	d := state.DriverWith[runtime.FilesDriver](l.state)
	if d == nil {
		return none, nil
	}
	files, err := d.VolumeFiles(ctx, name)
	if errors.Is(err, runtime.ErrNoVolume) || errors.As(err, new(runtime.HiddenError)) {
		return none, nil
	}
	if err != nil || files.Made == 0 || files.Shared {
		return none, err
	}
	if err := l.checkFormer(ctx); err != nil {
		return none, err
	}
	has, err := l.contentsOf(ctx, d, api.NamedVolume(name, ""))
	if err != nil || has == volumes.NoData {
		return none, err
	}
	return survey.Found{Incarnation: files.Made, Replica: has == volumes.OnlyReplica}, nil
}

// foundVolumes returns what an earlier cluster has left on this node of the volumes in a call for bids. The caller sets their engine.
func (l *Loop) foundVolumes(ctx context.Context, call bidding.Call) (out []bidding.Found) {
	if len(call.Job.Volumes) == 0 {
		return nil
	}
	for _, name := range state.Get(l.state, func(c *core.Core) []string { return c.Volumes().Unrecorded(call) }) {
		if f, _ := l.find(ctx, name); f != (survey.Found{}) { // the survey asks again, and alerts
			out = append(out, bidding.Found{Volume: name, Replica: f.Replica})
		}
	}
	return out
}

// unfilledVolume returns the name of a volume that was taken empty after a restore and still is, although a slot of the call had data in
// it. It returns "" if there is none.
func (l *Loop) unfilledVolume(ctx context.Context, call bidding.Call) string {
	if len(call.Job.Volumes) == 0 {
		return ""
	}
	for _, name := range state.Get(l.state, func(c *core.Core) []string { return c.Volumes().ToBeFilled(call) }) {
		d := state.DriverWith[runtime.VolumeDriver](l.state)
		if has, err := l.contentsOf(ctx, d, api.NamedVolume(name, "")); err != nil || has == volumes.NoData {
			return name
		}
	}
	return ""
}
