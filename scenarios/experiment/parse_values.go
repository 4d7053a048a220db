package experiment

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/api"
)

// value reads a value for [Key.set], or returns nil and notes what is wrong.
func (p *parser) value(n *yaml.Node, what string, t valueType, words []string) any {
	switch t {
	case wordsType:
		return p.words(n, what)
	case specType:
		return p.spec(n, what)
	case labelsType:
		return p.labels(n, what)
	case stepsType:
		return p.loopBody(n, what)
	case textsType:
		var texts []string
		for _, one := range items(n) {
			text, _ := p.value(one, what, textType, nil).(string)
			texts = append(texts, text)
		}
		return texts
	}

	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" || strings.TrimSpace(n.Value) == "" {
		p.fault(n, "%s: expected a single value", what)
		return nil
	}
	return p.scalar(n, what, t, words)
}

// scalar is [parser.value] for the types that are no lists.
func (p *parser) scalar(n *yaml.Node, what string, t valueType, words []string) any {
	switch t {
	case cpusType:
		return inRange(p, n, what, api.ParseCPUs, api.Core/100, 1024*api.Core)
	case memoryType:
		return inRange(p, n, what, api.ParseBytes, 6<<20, 16<<40)
	case priorityType:
		return inRange(p, n, what, strconv.Atoi, -api.MaxPriority, api.MaxPriority)
	case countType:
		return p.count(n, what, maxReplicas)
	case nodesType:
		return inRange(p, n, what, strconv.Atoi, 0, maxNodes)
	case frequencyType:
		return p.frequency(n, what)
	case percentType:
		return p.percent(n, what)
	case rateType:
		return p.count(n, what, maxRate)
	case jobType:
		if !api.ValidJobName(n.Value) {
			p.fault(n, "%s: invalid job name %.60q: use lowercase letters, digits and dashes", what, n.Value)
			return nil
		}
	case wordType:
		if !slices.Contains(words, n.Value) {
			p.fault(n, "%s: %.40q must be one of %s", what, n.Value, strings.Join(words, ", "))
			return nil
		}
	case boolType:
		b, err := strconv.ParseBool(n.Value)
		if err != nil {
			p.fault(n, "%s: %.40q is neither true nor false", what, n.Value)
			return nil
		}
		return b
	case durationType:
		return p.duration(n, what, time.Nanosecond)
	case delayType:
		return p.duration(n, what, 0)
	case targetType:
		target, err := ParseTarget(n.Value)
		if err != nil {
			p.fault(n, "%s: %v", what, err)
			return nil
		}
		return target
	}
	return n.Value
}

// duration reads a duration of least or more. It returns nil after a fault.
func (p *parser) duration(n *yaml.Node, what string, least time.Duration) any {
	d, err := api.ParseDuration(n.Value)
	if err != nil || time.Duration(d) < least || time.Duration(d) > maxDuration {
		p.fault(n, "%s: %.40q must be a duration from 1ms to 24h, such as 500ms, 30s or 2m", what, n.Value)
		return nil
	}
	return time.Duration(d)
}

// secondsPer has the units of a frequency.
var secondsPer = map[string]float64{"": 1, "s": 1, "sec": 1, "m": 60, "min": 60, "h": 3600}

// frequency reads a rate such as 2, 2/s or 30/m, and returns it per second. It returns nil after a fault.
func (p *parser) frequency(n *yaml.Node, what string) any {
	number, unit, _ := strings.Cut(n.Value, "/")
	count, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	seconds, known := secondsPer[strings.TrimSpace(unit)]
	if err == nil && known && count > 0 && count/seconds <= maxRate {
		return count / seconds
	}
	p.fault(n, "%s: %.40q must be a rate above 0 and up to %d/s, such as 0.5/s or 30/m", what, n.Value, maxRate)
	return nil
}

// percent reads a share such as 80%. The sign is required, because 2 could mean 2% or 200%. It returns nil after a fault.
func (p *parser) percent(n *yaml.Node, what string) any {
	number, hasSign := strings.CutSuffix(n.Value, "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err == nil && hasSign && percent >= 1 && percent <= 1000 {
		return percent / 100
	}
	p.fault(n, "%s: %.40q must be a percentage from 1%% to 1000%%, such as 80%%", what, n.Value)
	return nil
}

// items returns the entries of a list, or n alone if it is no list.
func items(n *yaml.Node) []*yaml.Node {
	if n.Kind != yaml.SequenceNode {
		return []*yaml.Node{n}
	}
	all := make([]*yaml.Node, len(n.Content))
	for i, one := range n.Content {
		all[i] = follow(one)
	}
	return all
}

// inRange reads an amount from least to most, or returns nil and notes what is wrong.
func inRange[T cmp.Ordered](p *parser, n *yaml.Node, what string, parse func(string) (T, error), least, most T) any {
	v, err := parse(n.Value)
	if err != nil || v < least || v > most {
		p.fault(n, "%s: %.40q must be from %v to %v", what, n.Value, least, most)
		return nil
	}
	return v
}

// words reads a command, given as text or as a list. Text with quotes or other shell syntax is run by sh -c.
func (p *parser) words(n *yaml.Node, what string) any {
	if n.Kind == yaml.ScalarNode && strings.ContainsAny(n.Value, `'"\$|&;<>`) {
		return []string{"sh", "-c", n.Value}
	}
	if n.Kind == yaml.ScalarNode && n.Tag != "!!null" && n.Value != "" {
		return strings.Fields(n.Value)
	}
	var words []string
	for _, one := range n.Content {
		if follow(one).Kind != yaml.ScalarNode || n.Kind != yaml.SequenceNode {
			words = nil
			break
		}
		words = append(words, follow(one).Value)
	}
	if len(words) == 0 {
		p.fault(n, "%s: expected a program and its arguments, as a string or a list", what)
		return nil
	}
	return words
}

// counts reads one number or several. It returns nil after a fault.
func (p *parser) counts(n *yaml.Node, what string, most int) []int {
	all := items(n)
	var counts []int
	for _, one := range all {
		c := p.count(one, what, most)
		switch {
		case c == 0:
			return nil
		case slices.Contains(counts, c):
			p.fault(one, "%s: %d is given twice", what, c)
			return nil
		}
		counts = append(counts, c)
	}
	if counts == nil {
		p.fault(n, "%s: the list is empty", what)
	}
	return counts
}

// count reads a number from 1. It returns 0 after a fault.
func (p *parser) count(n *yaml.Node, what string, most int) int {
	c, err := strconv.Atoi(n.Value)
	if n.Kind != yaml.ScalarNode || err != nil || c < 1 || c > most {
		p.fault(n, "%s: %.40q must be a number from 1 to %d", what, n.Value, most)
		return 0
	}
	return c
}

// list reads one or several of the allowed words.
func (p *parser) list(n *yaml.Node, what string, allowed []string) []string {
	all := items(n)
	var words []string
	for _, one := range all {
		word := one.Value
		switch {
		case !slices.Contains(allowed, word):
			p.fault(one, "%s: unknown value %.40q (valid values: %s)", what, word, strings.Join(allowed, ", "))
		case slices.Contains(words, word):
			p.fault(one, "%s: %s is given twice", what, word)
		default:
			words = append(words, word)
		}
	}
	if len(all) == 0 {
		p.fault(n, "%s: the list is empty (valid values: %s)", what, strings.Join(allowed, ", "))
	}
	return words
}
