package results

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestCompletedTasksLeaveTheChart(t *testing.T) {
	node := []string{"n1"}
	got := timelineOf([]Event{
		{What: LabReady, Nodes: node},
		{At: 1, What: LabAsked, Job: "q", Tasks: 2, JobType: api.BatchJob},
		{At: 2, What: "task.running", Job: "q", Task: "q.0", Nodes: node},
		{At: 3, What: "task.complete", Job: "q", Task: "q.0", Nodes: node},
	})
	want := []count{{}, {at: 1, wanted: 2}, {at: 2, running: 1, wanted: 2}, {at: 3, wanted: 1}}
	if !slices.Equal(got.counts, want) || got.to != 3 {
		t.Errorf("got %v until %v, want %v until 3", got.counts, got.to, want)
	}
}
