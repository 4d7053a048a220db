package trace

import (
	"strconv"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
	"github.com/exitae337/orchestergo/bidding/room"
)

// mover is the rule OrchWithMoves. It holds auctions, and plans moves with the code of real nodes if a task fits nowhere.
// The moves end at the first refusal: tasks never exit, so the refused task would stay at the head of the queue.
type mover struct {
	*orch
	nodes   room.Cluster
	jobs    []*room.Job
	refused bool
}

func newMover(auctions *orch) *mover {
	m := &mover{orch: auctions}
	for _, node := range auctions.heard {
		m.nodes = append(m.nodes, &room.Node{ID: node.ID, Free: node.Capacity})
	}
	return m
}

// place is like [orch.place], but moves other tasks for the replicas that find no node.
func (m *mover) place(at int, t Task) []int {
	job := &room.Job{
		Name:    jobName(at),
		Needs:   t.Needs,
		Spread:  bidding.Spread{Apart: true, Nodes: map[api.NodeID]int{}, Zones: map[string]int{}},
		ZoneOf:  func(*room.Node) string { return "" },
		Accepts: func(*room.Node) bool { return true },
	}
	m.jobs = append(m.jobs, job)

	winners := m.orch.place(at, t)
	for _, winner := range winners {
		m.nodes[winner].Add(job)
	}

	for len(winners) < t.replicas() && !m.refused {
		node, moves := m.nodes.Plan(job, m.nodes, room.MaxMoves)
		if node == nil {
			m.refused = true
			break
		}

		for _, move := range moves {
			move.Apply()
			m.publish(move.To)
		}
		m.moves += len(moves)
		node.Add(job)
		winners = append(winners, m.publish(node))
	}

	// As on real nodes, a job's tasks move only once all of them run.
	if len(winners) == t.replicas() {
		for slot, winner := range winners {
			m.nodes[winner].Tasks = append(m.nodes[winner].Tasks, room.Task{Job: job, Slot: slot})
		}
	}
	return winners
}

// publish makes a node's changed reservations known to its bids and to gossip. It returns the node's index.
func (m *mover) publish(node *room.Node) int {
	i, _ := strconv.Atoi(string(node.ID)) // newOrch wrote it
	capacity := m.ledgers[i].Capacity()
	used := capacity.Sub(node.Free)

	m.past = append(m.past, placement{i, used.Sub(m.ledgers[i].Used())})
	m.ledgers[i] = bidding.NewLedger(capacity, []bidding.Claim{{Job: "earlier", Resources: used}})
	return i
}

// servicesLost returns how many services the worst failure of one node would leave without a replica.
func (m *mover) servicesLost() int {
	confined := map[api.NodeID]int{}
	most := 0
	for _, job := range m.jobs {
		var used []api.NodeID
		for id, tasks := range job.Spread.Nodes {
			if tasks > 0 {
				used = append(used, id)
			}
		}
		if len(used) == 1 {
			confined[used[0]]++
			most = max(most, confined[used[0]])
		}
	}
	return most
}
