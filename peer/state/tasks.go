package state

import (
	"cmp"
	"context"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
)

// This file finds the tasks that a user has named, for all parts of a node that serve the API. It adds to what
// package status knows the reasons that only the coordinator of a job has, for which it asks that node.

// maxCoordinators is how many nodes one list asks at most, so that it comes in time even if
// hundreds of jobs wait.
const maxCoordinators = 64

// ExplainJobs adds the reasons why jobs are not as wanted. If this node does not know them, it asks
// the coordinators of the jobs.
func (s *State) ExplainJobs(ctx context.Context, jobs []api.Job) {
	ctx, cancel := context.WithTimeout(ctx, rpc.Timeout)
	defer cancel()
	asked := 0
	for _, j := range jobs {
		st := j.Status
		if st == nil || st.Reason != "" {
			continue
		}
		waits := st.Pending > 0 || st.State == api.JobUpdating
		if !waits || j.Coordinator == "" || j.Coordinator == s.ID {
			continue
		}
		asked++
		if asked > maxCoordinators {
			return
		}
		resp, err := rpc.Pending.Call(ctx, s.RPC, j.Coordinator, rpc.JobRequest{Job: j.Name, Incarnation: j.CreatedAt.UnixMilli()})
		if err == nil { // otherwise only the reason is missing
			st.Reason = status.PendingReason(j.Name, resp.Slots)
		}
	}
}

// Tasks lists tasks, see api.Service.
func (s *State) Tasks(ctx context.Context, f api.TaskFilter) ([]api.Task, error) {
	w := s.View()
	if f.All && f.Job == "" {
		whole := *w
		whole.Index = w.Index.WithArchived()
		w = &whole
	}

	jobs, err := jobsFor(w, f)
	if err != nil {
		return nil, err
	}
	tasks := []api.Task{}
	shouldGo := map[string]bool{}
	coordinators := map[string]api.NodeID{}
	for _, j := range jobs {
		for _, k := range status.SlotsToShow(w, j, f.All) {
			t := status.Task(w, j, k)
			if f.State != "" && t.State != f.State || f.Node != "" && !status.MatchesNode(f.Node, t.Node, t.NodeName) {
				continue
			}
			tasks = append(tasks, t)
			if k.Incarnation != j.Incarnation() {
				continue // it has the id of the task that runs now
			}
			shouldGo[t.ID] = status.ShouldReplace(w, j, k)
			if shouldGo[t.ID] || TaskWaits(t) {
				coordinators[j.Spec.Name] = ""
			}
		}
		if _, needed := coordinators[j.Spec.Name]; needed {
			coordinators[j.Spec.Name] = w.Coordinator(j)
		}
	}
	s.explainTasks(ctx, tasks, shouldGo, coordinators)
	return tasks, nil
}

// jobsFor lists the jobs whose tasks are asked for, by name.
func jobsFor(w *world.World, f api.TaskFilter) ([]*record.Job, error) {
	if f.Job == "" {
		return w.AllJobs(), nil
	}
	j, err := status.FindJob(w, f.Job, f.All)
	return []*record.Job{j}, err
}

// Task returns one task, see api.Service.
func (s *State) Task(ctx context.Context, id string) (api.Task, error) {
	tid, err := api.ParseTaskID(id)
	if err != nil {
		return api.Task{}, err
	}
	w := s.View()
	j, k, err := status.FindSlot(w, tid, id)
	if err != nil {
		return api.Task{}, err
	}
	one := []api.Task{status.Task(w, j, k)}
	shouldGo := map[string]bool{one[0].ID: status.ShouldReplace(w, j, k)}
	coordinators := map[string]api.NodeID{tid.Job: w.Coordinator(j)}
	if tid.Epoch != 0 && tid.Epoch != one[0].Epoch {
		return api.Task{}, api.Errorf(api.TaskNotFound, "attempt %s not found; the latest attempt is %s", id, one[0].Attempt)
	}
	s.explainTasks(ctx, one, shouldGo, coordinators)
	return one[0], nil
}

// TaskWaits reports whether a task should have a node, and has none.
func TaskWaits(t api.Task) bool {
	return t.Desired != "stopped" && (t.State == api.Pending || t.State == api.Lost || t.State == api.Failed)
}

// explainTasks adds the reasons why tasks wait, or stay where they should not. Only the
// coordinators of their jobs know them. If one does not answer in time, its reasons are missing.
func (s *State) explainTasks(ctx context.Context, tasks []api.Task, shouldGo map[string]bool, coordinators map[string]api.NodeID) {
	open := map[rpc.JobRequest][]*api.Task{}
	for i := range tasks {
		if t := &tasks[i]; TaskWaits(*t) || shouldGo[t.ID] {
			j := rpc.JobRequest{Job: t.Job, Incarnation: t.Life}
			open[j] = append(open[j], t)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, rpc.Timeout)
	defer cancel()
	asked := 0
	for j, open := range open {
		coordinator := coordinators[j.Job]
		if coordinator == "" || coordinator == s.ID {
			continue
		}
		asked++
		if asked > maxCoordinators {
			return
		}
		resp, _ := rpc.Pending.Call(ctx, s.RPC, coordinator, j) // if it fails, only the reasons are missing
		for _, t := range open {
			known, ok := resp.Slots[t.Index]
			saidAlready := known.Stale && !s.View().IsCaughtUp() // this node has said for whom it waits itself
			if ok && !saidAlready {
				explainTask(t, known)
			}
		}
	}
}

// explainTask adds to a task what its job's coordinator says about why it waits, or stays on its node.
func explainTask(t *api.Task, known status.Pending) {
	switch {
	case known.Epoch != 0 && known.Epoch != t.Epoch: // about another attempt
	case known.Epoch != 0:
		t.Stays = known.Why
		if known.Preparation != "" {
			t.Reason, t.ReasonCode = known.Preparation, known.Code
		}
	default:
		if t.State == api.Pending || t.Reason == "" {
			t.Reason, t.ReasonCode = known.Why, known.Code
		} else if t.State == api.Lost && !strings.Contains(t.Reason, known.Why) {
			t.Reason = reason.Join(t.Reason, known.Why)
		}
		t.Auction = cmp.Or(known.AuctionID, t.Auction)
	}
}
