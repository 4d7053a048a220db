package results_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/experiment/results"
)

// runs is the event that a task runs on a node.
func runs(at float64, task int, epoch uint64, node string) results.Event {
	return results.Event{At: at, What: "task.running", Job: "web", Task: fmt.Sprintf("web.%d", task), Epoch: epoch, Nodes: []string{node}}
}

func lab(at float64, what string, nodes ...string) results.Event {
	return results.Event{At: at, What: what, Nodes: nodes}
}

func asked(at float64, tasks int) results.Event {
	return results.Event{At: at, What: results.LabAsked, Job: "web", Tasks: tasks}
}

// whole is a cluster of three nodes with a task each, after one second.
func whole(more ...results.Event) []results.Event {
	return append([]results.Event{lab(0, results.LabReady, "n1", "n2", "n3"),
		asked(0, 3), runs(1, 0, 1, "n1"), runs(1, 1, 1, "n2"), runs(1, 2, 1, "n3")}, more...)
}

func TestMeasure(t *testing.T) {
	never := results.Never
	updated := results.Event{At: 2, What: results.LabUpdated, Job: "web"}
	superseded := results.Event{At: 2.5, What: "task.superseded", Job: "web", Task: "web.0", Epoch: 1, Nodes: []string{"n1"}}
	cut := results.Event{At: 2, What: results.LabCut, Nodes: []string{"n1"}, To: []string{"n2", "n3"}}
	second := func(at float64, instances int) results.Event {
		return results.Event{At: at, What: results.LabSecond, Tasks: instances}
	}
	// The half that replaces a task says so, but the other half does not hear it.
	old := results.Event{At: 4, What: "task.superseded", Job: "web", Task: "web.0", Epoch: 1, Nodes: []string{"n1"}}
	tests := map[string]struct {
		events                         []results.Event
		noticed, repaired, started     float64 // -1 is none
		incomplete, lost, twice, moves float64
	}{
		"nothing happens": {whole(lab(9, results.LabEnd)), -1, -1, 1, 0, 0, -1, 0},
		"a node dies": {whole(lab(2, results.LabKill, "n1"), lab(2.5, "node.failed", "n1"),
			runs(4, 0, 2, "n2"), lab(9, results.LabEnd)), 0.5, 2, 1, 2, 2, -1, 1},
		"a node is silent first": {whole(lab(2, results.LabUnplug, "n1"), lab(3.5, "node.silent", "n1"),
			runs(4, 0, 2, "n2"), lab(8, "node.failed", "n1"), lab(9, results.LabEnd)), 1.5, 2, 1, 2, 2, -1, 1},
		"and is not replaced": {whole(lab(2, results.LabKill, "n1", "n2"), lab(5, results.LabEnd)), never, never, 1, 3, 6, -1, 0},
		"a node without tasks": {whole(lab(2, results.LabJoined, "n4"), lab(3, results.LabKill, "n4"),
			lab(4, "node.failed", "n4"), lab(9, results.LabEnd)), 1, 0, 1, 0, 0, -1, 0},
		"two faults": {whole(lab(2, results.LabKill, "n1"), runs(3, 0, 2, "n2"), lab(4, results.LabKill, "n2"),
			runs(7, 0, 3, "n3"), runs(7, 1, 2, "n3"), lab(9, results.LabEnd)), never, 2, 1, 4, 7, -1, 3},
		"an agent restarts": {whole(lab(2, results.LabRestart, "n1"), lab(3, "node.restarting", "n1"),
			lab(4, results.LabStarted, "n1"), lab(9, results.LabEnd)), 1, 0, 1, 0, 0, -1, 0},
		"all agents restart": {whole(lab(2, results.LabRestart, "n1", "n2", "n3"), lab(4, results.LabStarted, "n1", "n2", "n3"),
			lab(9, results.LabEnd)), never, 0, 1, 0, 0, -1, 0},
		"a report after the fault is over": {whole(lab(2, results.LabFreeze, "n1"), lab(3, results.LabThaw, "n1"),
			lab(8, "node.failed", "n1")), never, 1, 1, 1, 1, -1, 0},
		"a freeze": {whole(lab(2, results.LabFreeze, "n1"), lab(5, results.LabThaw, "n1"), lab(9, results.LabEnd)),
			never, 3, 1, 3, 3, -1, 0},
		"a freeze after a move": {whole(lab(2, results.LabDrain, "n1"), runs(3, 0, 2, "n2"), superseded,
			lab(4, results.LabFreeze, "n2"), lab(6, results.LabEnd)), never, never, 1, 2, 4, -1, 1},
		"more tasks": {whole(asked(2, 4), runs(5, 3, 1, "n1"), lab(9, results.LabEnd)), -1, -1, 2, 0, 0, -1, 0},
		"an update": {whole(updated, runs(2.5, 0, 2, "n1"), superseded, runs(3, 1, 2, "n2"),
			runs(6, 2, 2, "n3"), lab(6, results.LabEnd)), -1, -1, 2.5, 0, 0, -1, 0},
		"a partition": {whole(cut, second(2, 0), runs(3, 1, 2, "n1"), second(3, 1), runs(4, 2, 2, "n1"), runs(4, 0, 2, "n2"),
			old, second(4, 3), lab(6, results.LabMend), second(7, 0), lab(8, results.LabEnd)), never, 2, 1, 2, 3, 10, 3},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			got := results.Measure(tt.events)
			for measure, want := range map[string]float64{
				"noticed": tt.noticed, "repaired": tt.repaired, "started": tt.started, "incomplete": tt.incomplete,
				"task-seconds lost": tt.lost, "task-seconds twice": tt.twice, "moves": tt.moves,
			} {
				v, ok := got[measure]
				if ok != (want >= 0) || ok && v != want && math.Abs(v-want) > 1e-9 {
					t.Errorf("%s = %v (there: %v), want %v", measure, v, ok, want)
				}
			}
		})
	}
}
