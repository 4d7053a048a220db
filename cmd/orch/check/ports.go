package check

import (
	"fmt"
	"strconv"
)

// checkPorts lists the ingress ports that a node cannot open.
func (c *comparison) checkPorts() {
	for _, s := range c.Services {
		for _, p := range s.ClosedPorts {
			c.add(p.Node, Finding{
				Kind: NotServed, Rule: "port", Job: s.Job, Subject: strconv.Itoa(p.Port),
				Found: fmt.Sprintf("port %d does not lead to %s: %s", p.Port, s.Job, p.Reason), Expected: "an open port",
			})
		}
	}
}
