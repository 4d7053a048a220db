package api

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// maxConstraints is the maximum number of constraints per job.
const maxConstraints = 32

// Traits are the node properties that are matched against a job's constraints and GPU requirements.
type Traits struct {
	ID       NodeID
	Name     string
	OS, Arch string // as in Go: "linux", "amd64"
	Labels   map[string]string
	GPUs     int // the number of GPUs available to containers
}

// Traits returns the properties of n that are matched against job constraints.
func (n Node) Traits() Traits {
	return Traits{ID: n.ID, Name: n.Name, OS: n.OS, Arch: n.Arch, Labels: n.Labels, GPUs: n.GPUs}
}

// Anywhere reports whether j has neither placement constraints nor GPU requirements. A
// dedicated node refuses such a job all the same, see [PoolLabel].
func (j Job) Anywhere() bool { return len(j.Constraints) == 0 && j.GPUs.IsZero() }

// Misfit explains why a node cannot run j: it does not meet a requirement of the job, or it is
// dedicated to other jobs by [PoolLabel]. It returns "" if the node can run the job.
func (j Job) Misfit(n Traits) string {
	if why := j.UnmetRequirement(n); why != "" {
		return why
	}
	return j.poolMisfit(n)
}

// UnmetRequirement explains why j excludes a node: missing GPUs, or an unmet constraint along with
// the node's actual value. It returns "" if the node meets all requirements.
func (j Job) UnmetRequirement(n Traits) string {
	if why := j.GPUs.shortage(n.GPUs); why != "" {
		return why
	}
	for _, text := range j.Constraints {
		c, err := parseConstraint(text)
		if err != nil { // the constraint may come from a newer version
			return fmt.Sprintf("does not support the constraint %.300s", text)
		}
		own, has := c.valuesOf(n)
		if slices.ContainsFunc(own, func(value string) bool { return strings.EqualFold(value, c.value) }) != c.not {
			continue
		}
		if has != "" {
			has = " (" + has + ")"
		}
		return fmt.Sprintf("does not meet the constraint %s%s", c, has)
	}
	return ""
}

// constraint is a condition on a node. Its syntax and meaning are those of Docker Swarm.
type constraint struct {
	key   string // in lower case, except for the key of a label
	not   bool   // the values must differ
	value string // case-insensitive
}

const labelPrefix = "node.labels."

// String returns the constraint without spaces around the operator.
func (c constraint) String() string {
	if c.not {
		return c.key + "!=" + c.value
	}
	return c.key + "==" + c.value
}

// parseConstraint reads KEY==VALUE or KEY!=VALUE.
func parseConstraint(s string) (constraint, error) {
	key, value, ok := strings.Cut(s, "==")
	c := constraint{}
	if before, after, found := strings.Cut(s, "!="); found && len(before) < len(key) {
		key = before
		value = after
		ok = true
		c.not = true
	}
	c.key = strings.TrimSpace(key)
	c.value = strings.TrimSpace(value)
	switch {
	case !ok:
		return c, fmt.Errorf("%.80q has no operator (examples: node.labels.zone==eu, node.labels.zone!=eu)", s)
	case c.value == "" || strings.Contains(c.value, "="):
		return c, fmt.Errorf("%.80q must have one operator and a value (example: node.labels.zone==eu)", s)
	}
	if at := len(labelPrefix); len(c.key) >= at && strings.EqualFold(c.key[:at], labelPrefix) {
		c.key = labelPrefix + c.key[at:]
		if msg := checkNodeLabel(c.key[at:], c.value); msg != "" {
			return c, errors.New(msg)
		}
		return c, nil
	}
	c.key = strings.ToLower(c.key)
	if own, _ := c.valuesOf(Traits{}); own == nil {
		return c, fmt.Errorf("unknown key %.80q: expected node.labels.KEY, node.hostname, node.id, node.platform.os or node.platform.arch",
			c.key)
	}
	if len(c.value) > maxLabel {
		return c, fmt.Errorf("the value is longer than %d bytes", maxLabel)
	}
	return c, nil
}

// archNames maps Go architecture names to Docker's aliases for them.
var archNames = map[string][]string{"amd64": {"x86_64"}, "arm64": {"aarch64"}, "386": {"i386", "i686"}, "arm": {"armv6l", "armv7l"}}

// valuesOf returns the node's values for the key of c, and a readable description such as "is linux". It returns nil for an unknown key. A
// missing label has the value "".
func (c constraint) valuesOf(n Traits) (own []string, has string) {
	switch c.key {
	case "node.hostname", "node.name":
		return []string{n.Name}, "" // the message already shows the node name
	case "node.id":
		return []string{string(n.ID), n.ID.Short()}, "is " + n.ID.Short()
	case "node.platform.os":
		return []string{n.OS}, "is " + n.OS
	case "node.platform.arch":
		return append([]string{n.Arch}, archNames[n.Arch]...), "is " + n.Arch
	}
	label, ok := strings.CutPrefix(c.key, labelPrefix)
	if !ok {
		return nil, ""
	}
	value, ok := n.Labels[label]
	if !ok {
		return []string{""}, "has no label " + label
	}
	return []string{value}, "has " + label + "=" + value
}

// constraintSpec returns the canonical form of a constraint. An invalid constraint is returned unchanged.
func constraintSpec(text string) string {
	if c, err := parseConstraint(text); err == nil {
		return c.String()
	}
	return text
}

func (j Job) validateConstraints(bad *fieldErrors) {
	bad.atMost("constraints", len(j.Constraints), maxConstraints)
	for i, text := range j.Constraints {
		if _, err := parseConstraint(text); err != nil {
			bad.add(fmt.Sprintf("constraints/%d", i), "%s", err)
		}
	}
}

func (j Job) validateSpreadOver(bad *fieldErrors) {
	if j.SpreadOver != "" && !labelKey.MatchString(j.SpreadOver) {
		bad.add("spread_over", "%.80q is not a valid node label key (example: zone)", j.SpreadOver)
	}
}

func (j Job) validateMaxPerNode(bad *fieldErrors) {
	if j.MaxPerNode < 0 || j.MaxPerNode > MaxReplicas {
		bad.add("max_per_node", "must be from 0 (no limit) to %d", MaxReplicas)
	}
}

func (j Job) validateApart(bad *fieldErrors) {
	switch {
	case j.Apart == "":
	case !ValidJobName(j.Apart):
		bad.add("apart", "%.80q is not a group name: %s", j.Apart, nameRules)
	case j.Type == GlobalJob:
		bad.add("apart", "cannot be set for a global job, which has one task on each node")
	case j.OnlyRoutes():
		bad.add("apart", "cannot be set for a job that has only domains, and no image")
	case j.NetworkOf() != "":
		bad.add("apart", "a sidecar runs on the nodes of job %s: set the group on that job", j.NetworkOf())
	}
}
