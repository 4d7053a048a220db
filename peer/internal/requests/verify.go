package requests

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
)

// VerifyVolume has nodes read their copies of a volume against the checksums, see api.VolumeVerifier.
func (p *Requests) VerifyVolume(ctx context.Context, name, node string, each func(api.Verification) error) error {
	copies, err := p.copiesToVerify(ctx, name, node)
	if err != nil {
		return err
	}
	var telling sync.Mutex
	work, ctx := errgroup.WithContext(ctx)
	for _, c := range copies {
		tell := func(v api.Verification) error {
			telling.Lock()
			defer telling.Unlock()
			v.Volume, v.Node, v.NodeName = name, c.Node, c.NodeName
			return each(v)
		}
		work.Go(func() error { return p.verifyCopy(ctx, c, tell) })
	}
	return work.Wait()
}

// copiesToVerify returns the copies of a volume, or with a node the one there. It fails if there is none.
func (p *Requests) copiesToVerify(ctx context.Context, name, node string) ([]api.VolumeCopy, error) {
	if err := p.Ready(ctx); err != nil {
		return nil, err
	}
	if !api.ValidVolumeName(name) {
		return nil, api.Errorf(api.VolumeNotFound, "%.80q is not the name of a volume", name)
	}
	if err := may(ctx, p.World, ownsVolume, name); err != nil {
		return nil, err
	}
	all, err := status.Volumes(p.World(), name)
	if err != nil {
		return nil, err
	}
	jobs := all[0].Jobs
	if all = slices.DeleteFunc(all, func(c api.VolumeCopy) bool { return !c.Copy }); len(all) == 0 {
		err := api.Errorf(api.VolumeNotFound, "volume %s has no copies, and only copies have checksums", name)
		if len(jobs) > 0 {
			err = err.WithHint("orch update %s --copies 1 keeps one on another machine", jobs[0])
		}
		return nil, err
	}
	if node == "" {
		return all, nil
	}
	on, err := p.Node(ctx, node)
	if err != nil {
		return nil, err
	}
	engine := p.World().Node(on.ID).Engine()
	if all = slices.DeleteFunc(all, func(c api.VolumeCopy) bool { return c.Node != on.ID && c.Engine != engine }); len(all) == 0 {
		return nil, api.Errorf(api.VolumeNotFound, "node %s has no copy of volume %s", on.Name, name).WithHint("orch volume ls")
	}
	return all, nil
}

// verifyCopy has a node verify and repair its copy. What goes wrong there is in the last report. The error is that of tell.
func (p *Requests) verifyCopy(ctx context.Context, c api.VolumeCopy, tell func(api.Verification) error) error {
	last := api.Verification{State: api.CopyReading}
	if err := tell(last); err != nil {
		return err
	}
	err := p.Ask(ctx, c.Node, rpc.Question{Op: rpc.Verify, Names: []string{c.Name}, On: true}, func(a rpc.Answer) error {
		if a.Verified == nil {
			return nil
		}
		if last = *a.Verified; last.State.Final() {
			return nil
		}
		return tell(last)
	})
	switch {
	case rpc.IsUnknown(err):
		last.State, last.Reason = api.CopyUnverified, fmt.Sprintf("%s runs an earlier release, which keeps no checksums with a copy: upgrade orch on %[1]s", c.NodeName)
	case err != nil:
		last.State, last.Reason = api.CopyUnverified, err.Error()
	case !last.State.Final():
		last.State, last.Reason = api.CopyUnverified, "its node has not said what it has found"
	}
	return tell(last)
}

// notVerified returns what a user should know if a move from one node to the copy on another one goes without verification, since
// one of them runs an earlier release. Otherwise it returns "".
func (p *Requests) notVerified(ctx context.Context, s *volumes.Migration) string {
	all, _ := status.Volumes(p.World(), s.Volumes[0]) // without the volume, there is no copy either
	if !slices.ContainsFunc(all, func(c api.VolumeCopy) bool { return c.Copy && c.Engine == p.World().Node(s.To).Engine() }) {
		return ""
	}
	for _, id := range []api.NodeID{s.To, s.From} {
		if rpc.IsUnknown(p.Tell(ctx, id, rpc.Question{Op: rpc.Verify})) {
			return fmt.Sprintf("the copy is not verified first, since %s runs an earlier release: upgrade orch on %[1]s", p.World().NameOf(id))
		}
	}
	return ""
}
