package trace

import (
	"fmt"

	"github.com/exitae337/orchestergo/api"
)

// MaxTasks is how many tasks a simulation can place.
const MaxTasks = 1_000_000

// CheckSize fails if the nodes have room for more than [MaxTasks] of the tasks, which [Place] repeats until none fits. It is quick,
// because it gives each task to the first node that has room.
func CheckSize(nodes []Node, tasks []Task) error {
	c := &cluster{nodes, make([]api.Resources, len(nodes))}
	next := map[api.Resources]int{} // the first node that may still have room for these needs
	total := 0

	for len(tasks) > 0 {
		var fitting []Task
		for _, t := range tasks {
			if t.Needs == (api.Resources{}) {
				continue // Place skips it
			}

			node, placed := c.firstFit(t, next[t.Needs])
			next[t.Needs] = node
			total += placed
			if total > MaxTasks {
				const format = "more than %d tasks fit on the nodes, which is the limit of a simulation: " +
					"use fewer nodes, or check the units of small tasks, such as the one with %s CPUs and %s of memory"
				return fmt.Errorf(format, MaxTasks, t.Needs.CPUs, t.Needs.Memory)
			}
			if node < len(nodes) {
				fitting = append(fitting, t)
			}
		}
		tasks = fitting
	}
	return nil
}

// firstFit gives each replica of t to the first node that has room, beginning with the given one. It returns the node at which it has
// stopped, which is past the last if a replica found none.
func (c *cluster) firstFit(t Task, from int) (node, placed int) {
	node = from
	for placed < t.replicas() && node < len(c.nodes) {
		if c.fits(node, t) {
			c.reserve(t, node)
			placed++
		} else {
			node++
		}
	}
	return node, placed
}
