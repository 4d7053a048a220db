package results_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/experiment/witnesstest"
)

// A story is a random run. It has both what the programs did, and the events that a lab would record.
type story struct {
	witnesstest.History
	random   *rand.Rand
	now      float64
	wanted   map[string]int
	versions map[string]int
	undo     map[string]string // by node: the event that ends its fault
	overlaps bool              // a task may have several instances
}

func (s *story) add(e results.Event) {
	e.At = s.now
	s.Events = append(s.Events, e)
}

// report adds an event about the execution with that index.
func (s *story) report(what string, index int) {
	x := s.Executions[index]
	job, _, _ := strings.Cut(x.Task, ".")
	s.add(results.Event{What: what, Job: job, Task: x.Task, Epoch: uint64(index + 1), Nodes: []string{x.Node}})
}

func (s *story) grow(job string) {
	s.wanted[job] += 1 + s.random.IntN(2)
	s.add(results.Event{What: results.LabAsked, Job: job, Tasks: s.wanted[job], JobType: api.JobType(job)})
}

func (s *story) start(job, node string) {
	task := fmt.Sprintf("%s.%d", job, s.random.IntN(s.wanted[job]))
	exists := slices.ContainsFunc(s.Executions, func(x witnesstest.Execution) bool { return x.Task == task && x.To == results.Never })
	if s.undo[node] != "" || exists && !s.overlaps {
		return
	}
	x := witnesstest.Execution{Task: task, Node: node, From: s.now, To: results.Never, Version: s.versions[job]}
	s.Executions = append(s.Executions, x)
	s.report("task.placed", len(s.Executions)-1)
	s.report("task.running", len(s.Executions)-1)
}

func (s *story) exit(node string) {
	i := slices.IndexFunc(s.Executions, func(x witnesstest.Execution) bool { return x.Node == node && x.To == results.Never })
	if i < 0 || s.undo[node] != "" {
		return
	}
	x := &s.Executions[i]
	x.To = s.now
	x.Completed = strings.HasPrefix(x.Task, "batch") && s.random.IntN(4) > 0
	if x.Completed {
		s.report("task.complete", i)
	} else {
		s.report([]string{"task.failed", "task.stopped", "task.exited"}[s.random.IntN(3)], i)
	}
}

// toggle ends the fault of a node, or gives it one.
func (s *story) toggle(node string) {
	switch {
	case s.undo[node] != "":
		s.add(lab(0, s.undo[node], node))
		delete(s.undo, node)
	case len(s.Awake(s.now)) == 1:
	case s.random.IntN(3) == 0:
		s.add(lab(0, results.LabFreeze, node))
		s.undo[node] = results.LabThaw
	default:
		s.add(lab(0, results.LabKill, node))
		s.undo[node] = results.LabBoot
		for i, x := range s.Executions {
			if x.Node == node {
				s.Executions[i].To = min(x.To, s.now)
			}
		}
	}
}

func newStory(seed uint64) *story {
	s := &story{
		random: rand.New(rand.NewPCG(seed, 0)), overlaps: seed%2 == 0,
		wanted: map[string]int{}, versions: map[string]int{}, undo: map[string]string{},
	}
	nodes := []string{"n1", "n2", "n3", "n4"}
	s.add(lab(0, results.LabReady, nodes...))
	s.grow("service")
	s.grow("batch")

	for range 60 {
		s.now += float64(1+s.random.IntN(20)) / 8
		job := []string{"service", "batch"}[s.random.IntN(2)]
		i := s.random.IntN(len(nodes))
		switch n := s.random.IntN(40); {
		case n < 20:
			s.start(job, nodes[i])
		case n < 28:
			s.exit(nodes[i])
		case n < 34:
			s.toggle(nodes[i])
		case n < 36:
			s.add(results.Event{What: results.LabCut, Nodes: nodes[:1+i%3], To: nodes[1+i%3:]})
		case n < 38:
			s.add(lab(0, results.LabMend))
		case n < 39:
			s.grow(job)
		default:
			s.versions["service"]++
			s.add(results.Event{What: results.LabUpdated, Job: "service"})
		}
		s.add(results.Event{What: results.LabSecond, Tasks: s.Duplicates(s.now)})
	}
	s.add(lab(0, results.LabEnd))
	return s
}

func TestSamplesAgreeWithBruteForce(t *testing.T) {
	for seed := range uint64(100) {
		s := newStory(seed)
		got := map[string][]float64{}
		for _, sample := range results.Samples(s.Events) {
			got[sample.Measure] = append(got[sample.Measure], sample.Value)
		}

		for measure, want := range s.Samples() {
			if measure == "moves" && s.overlaps {
				continue // a story does not report which of two instances keeps the task
			}
			if !slices.Equal(got[measure], want) {
				t.Fatalf("seed %d, %s: got %v, want %v", seed, measure, got[measure], want)
			}
		}
	}
}
