package check

import "strings"

// checkImages reports the images that cannot be had any more. For a job with a schedule that is a violation, since nothing else
// shows it before the next run fails.
func (c *comparison) checkImages() {
	for _, m := range c.Missing {
		name, _, _ := strings.Cut(m.Image, "@")
		f := Finding{Kind: NotServed, Rule: "image", Job: m.Job, Subject: m.Image, Expected: "a node that has it"}
		f.Found = "job " + m.Job + " needs image " + name + ", which no live node has and no registry gives: " + m.Hint
		if c.jobs[m.Job].Schedule != "" {
			f.Kind = Violation
		}
		c.add("", f)
	}
}
