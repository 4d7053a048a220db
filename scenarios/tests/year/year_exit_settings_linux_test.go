package year

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// nodeDiffers says how a node differs from what a command has asked for, or "".
func (y *year) nodeDiffers(c *call) string {
	asked := c.on
	if c.says("the connected node does not show it yet") {
		asked = y.named(c.operand(0))
	}
	if asked.Agent == nil {
		return ""
	}

	nodes, err := asked.Agent.Nodes(y.t.Context())
	if err != nil {
		return err.Error()
	}
	n := first(where(nodes, func(n api.Node) bool { return n.Name == c.operand(0) }))
	var right bool
	switch c.verb {
	case "node cordon":
		right = n.Cordoned
	case "node resume":
		right = !n.Cordoned && n.Status != api.NodeDraining && n.Status != api.NodeDrained
	case "node label":
		key, value, _ := strings.Cut(c.operand(1), "=")
		right = n.Labels[strings.TrimSuffix(key, "-")] == value
	}
	if right || n.Name == "" || n.Status == api.NodeLeft {
		return ""
	}
	return fmt.Sprintf("%s is %s, cordoned %t, with the labels %v", n.Name, n.Status, n.Cordoned, n.Labels)
}

// secretDiffers says how a secret differs from what a command has asked for, or "".
func (y *year) secretDiffers(c *call) string {
	s, err := c.on.Agent.Secret(y.t.Context(), c.operand(0))
	removed := c.verb == "secret rm" && api.CodeOf(err) == api.SecretNotFound
	stored := c.verb != "secret rm" && err == nil && s.Size == len(c.input()) && s.UpdatedAt.Unix() >= c.began.Unix()
	if removed || stored {
		return ""
	}
	return fmt.Sprintf("the secret is %+v, %v", s, err)
}

var rebalanced = regexp.MustCompile(`(\S+): ` + string(api.MoveDone) + ` from \S+ to (\S+)`)

// notRebalanced names a service that orch rebalance has left short of tasks, or a task that does not run where it says. Otherwise it
// returns "".
func (y *year) notRebalanced(c *call) string {
	for _, j := range where(c.before.jobs, serves) {
		running := where(y.containers, func(o *container) bool { return o.spec.Labels.Job == j.Name && o.runs() })
		if j.Status.State == api.JobRunning && len(running) < j.Replicas && y.calmSince(c.began) {
			return fmt.Sprintf("%d of %d tasks of %s run", len(running), j.Replicas, j.Name)
		}
	}

	for _, match := range rebalanced.FindAllStringSubmatch(c.out.String(), -1) {
		task, to := match[1], match[2]
		there := func(o *container) bool { return o.spec.Labels.Task().String() == task && o.on.Name == to && o.runs() }
		if y.calmSince(c.began) && !slices.ContainsFunc(y.containers, there) {
			return fmt.Sprintf("%s does not run on %s", task, to)
		}
	}
	return ""
}

// notDismissed names an alert that orch status --dismiss has left, or returns "".
func (y *year) notDismissed(c *call) string {
	if !c.has("--dismiss") || !y.calmSince(c.began) {
		return ""
	}
	all, _ := y.alerts()

	// Only the nodes that had a lost change know of it, so the command can dismiss only those of its own node.
	all = where(all, func(a api.Alert) bool { return a.Kind != api.AlertChangeLost })
	if own, err := c.on.Agent.Alerts(y.t.Context()); err == nil {
		all = append(all, own...)
	}
	return first(where(all, func(a api.Alert) bool { return a.Dismissible && a.Since.Before(c.began) })).Message
}
