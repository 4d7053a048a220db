package check

import "strings"

// checkImages adds a finding for each image that a job needs and that no live node or registry has. For a job with a schedule it is
// a violation, since nothing else would show it before the next run fails.
func (c *comparison) checkImages() {
	if c.ImagesFault != "" {
		c.add("", Finding{Kind: Silent, Rule: "image", Found: "unknown: " + c.ImagesFault, Expected: "a response from the registries"})
	}

	for _, m := range c.Missing {
		name, _, _ := strings.Cut(m.Image, "@")
		f := Finding{Kind: NotServed, Rule: "image", Job: m.Job, Subject: m.Image, Expected: "the image on at least one node"}
		f.Found = "job " + m.Job + " needs image " + name + ", which was not found on any live node or in a registry: " + m.Hint
		if c.jobs[m.Job].Schedule != "" {
			f.Kind = Violation
		}
		c.add("", f)
	}
}
