package standby_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// pinnedTo returns a service that must run on the node.
func pinnedTo(name string, n *peertest.Node) api.Job {
	job := pinned(name)
	job.Constraints = []string{"node.name==" + n.Name}
	return job
}

func (r *rig) has(n *peertest.Node, job api.Job, want bool) func() string {
	return peertest.Is(func() bool { return r.engines[n].HasImage(job.Image) }, want)
}

// fillWithCopies gives a node standby copies of two services that run on the only other node, and a disk with room for that many images.
func (r *rig) fillWithCopies(n *peertest.Node, room int64) (first, second api.Job) {
	first, second = pinned("first"), pinned("second")
	r.Did(n.Agent.CordonNode(r.T.Context(), "self"))
	r.Run(time.Minute, first, second)
	r.Did(n.Agent.ResumeNode(r.T.Context(), "self"))
	r.Within(time.Minute, "both are copied", peertest.AllOf(r.has(n, first, true), r.has(n, second, true)))

	r.engines[n].room.Store(room)
	return first, second
}

func TestCopiesGiveWayToATask(t *testing.T) {
	for _, tt := range []struct {
		step      string // that finds the disk full
		room      int64
		pull      string
		transfers int64
	}{
		{step: "pull", room: 2, pull: "missing"},
		{step: "transfer", room: 2, pull: "never", transfers: 1},
		{step: "start", room: 3, pull: "missing"},
	} {
		t.Run(tt.step, func(t *testing.T) {
			withRig(t, 2, func(r *rig) {
				small := r.Nodes[1]
				first, second := r.fillWithCopies(small, tt.room)
				job := pinnedTo("app", small)
				job.Pull = tt.pull
				r.engines[r.Nodes[0]].images.Store(job.Image, false)

				r.Run(5*time.Second, job)
				r.Says("app.0", func(task api.Task) bool { return task.Restarts == 0 })
				r.Holds("no transfer is repeated", peertest.Is(r.saves.Load, tt.transfers))

				pulls := r.pulls.Load()
				r.Pass(16 * time.Minute)
				r.Holds("the copies stay away", peertest.AllOf(r.has(small, first, false), r.has(small, second, false)))
				r.Holds("nothing is pulled", peertest.AllOf(peertest.Is(r.pulls.Load, pulls), peertest.Is(r.hasAlert, false)))
			})
		})
	}
}

// The pull fills the disk, and then fails with an error that does not say so. The engine frees the pull's own space at once.
func TestCopiesGiveWayWhileAPullFillsTheDisk(t *testing.T) {
	withRig(t, 2, func(r *rig) {
		small := r.Nodes[1]
		first, second := r.fillWithCopies(small, 0)
		var fillDisk pull = func(ctx context.Context, _ func(api.TaskState, string)) error {
			small.Agent.SetDisk(world.Disk{Free: 1 << 30, Size: 100 << 30})
			defer small.Agent.SetDisk(world.Disk{Free: 50 << 30, Size: 100 << 30})
			timing.Sleep(ctx, time.Second)
			r.failingPull.Store(nil)
			return io.ErrUnexpectedEOF
		}
		r.failingPull.Store(&fillDisk)
		r.Pass(timing.OnGrid(10*time.Second) + time.Second) // the pull ends before the next periodic check of the disk

		r.Run(5*time.Second, pinnedTo("app", small))
		r.Holds("the copies are gone", peertest.AllOf(r.has(small, first, false), r.has(small, second, false)))
	})
}

func TestCopiesGiveWayToAnUpload(t *testing.T) {
	withRig(t, 2, func(r *rig) {
		small := r.Nodes[1]
		r.fillWithCopies(small, 2)
		load := api.ImageLoad{Image: "app:1", ID: "sha256:" + strings.Repeat("b", 64)}
		testkit.Must(r.T, small.Agent.LoadImage(r.T.Context(), load, strings.NewReader("archive")))
	})
}

func TestCopiesReturnIfTheyWereNotInTheWay(t *testing.T) {
	withRig(t, 2, func(r *rig) {
		small := r.Nodes[1]
		const noRoomAtAll = -1
		first, second := r.fillWithCopies(small, noRoomAtAll)

		load := api.ImageLoad{Image: "huge:1", ID: "sha256:" + strings.Repeat("b", 64)}
		if err := small.Agent.LoadImage(r.T.Context(), load, strings.NewReader("archive")); err == nil {
			r.T.Fatal("got no error for an image that cannot fit, want one")
		}
		r.Holds("the copies have made way", peertest.AllOf(r.has(small, first, false), r.has(small, second, false)))

		r.engines[small].room.Store(0)
		r.Within(16*time.Minute, "the copies return", peertest.AllOf(r.has(small, first, true), r.has(small, second, true)))
	})
}

func TestCopiesDoNotDisplaceEachOther(t *testing.T) {
	withRig(t, 2, func(r *rig) {
		small := r.Nodes[1]
		first, second := r.fillWithCopies(small, 2)
		r.Did(small.Agent.CordonNode(r.T.Context(), "self"))
		r.Run(time.Minute, pinned("third"))
		r.Did(small.Agent.ResumeNode(r.T.Context(), "self"))

		r.Pass(5 * time.Minute)
		r.Holds("the copies stay", peertest.AllOf(r.has(small, first, true), r.has(small, second, true), peertest.Is(r.hasAlert, false)))
	})
}

func TestLastCopyGoesOnlyIfTheRegistryHasIt(t *testing.T) {
	peertest.Short(t)
	withRig(t, 2, func(r *rig) {
		small := r.Nodes[1]
		first, second := r.fillWithCopies(small, 2)
		r.engines[r.Nodes[0]].images.Clear()
		r.isDeleted.Store(true)

		r.Submit(small, pinnedTo("app", small))
		r.Pass(time.Minute)
		r.Holds("the last copies stay", peertest.AllOf(r.has(small, first, true), r.has(small, second, true)))

		r.isDeleted.Store(false)
		r.Within(5*time.Minute, "the task runs", peertest.Running(1, "app", small))
	})
}

func TestCopiesLeaveALowDisk(t *testing.T) {
	withRig(t, 2, func(r *rig) {
		small := r.Nodes[1]
		first, second := r.fillWithCopies(small, 0)
		small.Agent.SetDisk(world.Disk{Free: 14 << 30, Size: 100 << 30})
		r.Within(15*time.Second, "the copies are gone", peertest.AllOf(r.has(small, first, false), r.has(small, second, false)))
	})
}

func TestRebootOfTheHolderCausesNoCopy(t *testing.T) {
	withRig(t, 3, func(r *rig) {
		holder := r.runWithCopy(pinned("app"))
		pulls := r.pulls.Load()
		r.Crash(holder)
		r.Pass(2 * time.Minute)
		holder.Start()

		r.Pass(2 * time.Minute)
		r.Holds("nothing is pulled", peertest.Is(r.pulls.Load, pulls))
	})
}

func TestThirdCopyIsRemoved(t *testing.T) {
	withRig(t, 3, func(r *rig) {
		job := pinned("app")
		holder := r.runWithCopy(job)
		r.Crash(holder)
		r.Within(5*time.Minute, "the third node has the image", r.hasCopies(job, 1))

		pulls := r.pulls.Load()
		holder.Start()
		r.Pass(6 * time.Minute)
		r.Holds("the surplus copy is gone", r.hasCopies(job, 1))

		r.Pass(12 * time.Minute)
		r.Holds("no copy returns", peertest.AllOf(r.hasCopies(job, 1), peertest.Is(r.pulls.Load, pulls)))
	})
}

func TestOnlyThePreviousReleaseKeepsItsCopy(t *testing.T) {
	withRig(t, 2, func(r *rig) {
		var releases []api.Job
		for i := range 5 {
			job := pinned("app")
			job.Image = fmt.Sprintf("app@sha256:%064d", i)
			r.Did(r.Nodes[1].Agent.CordonNode(r.T.Context(), "self"))
			r.Put(r.Nodes[0], job, api.WriteOptions{})
			r.Pass(time.Minute)
			r.Did(r.Nodes[1].Agent.ResumeNode(r.T.Context(), "self"))
			r.Within(time.Minute, "the release is copied", r.has(r.Nodes[1], job, true))
			releases = append(releases, job)
		}
		r.engines[r.Nodes[0]].images.Delete(releases[2].Image)

		r.Pass(7 * time.Minute)
		for i, want := range []bool{false, false, true, true, true} { // the third is the last copy of its image
			r.Holds(fmt.Sprint("the copy of release ", i), r.has(r.Nodes[1], releases[i], want))
		}
	})
}
