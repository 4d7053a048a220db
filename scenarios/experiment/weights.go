package experiment

import (
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/exitae337/orchestergo/scenarios/trace"
)

// defaultWeights stands for the weights of real nodes in a list of weights.
const defaultWeights = "default"

// weightsExample shows in errors how weights are written.
const weightsExample = `weights: [default, "fit=2,balance=0"]`

// chooseWeights reads the key weights, and returns [Case.Weights] for the combination that is being read.
func (p *parser) chooseWeights(n *yaml.Node) string {
	const quoted = yaml.SingleQuotedStyle | yaml.DoubleQuotedStyle
	inBrackets := n.Kind == yaml.SequenceNode && n.Style&yaml.FlowStyle != 0

	list := &yaml.Node{Kind: yaml.SequenceNode, Line: n.Line}
	for _, one := range items(n) {
		if one.Value != defaultWeights {
			isText := one.Kind == yaml.ScalarNode
			if _, err := trace.ParseWeights(one.Value); isText && err != nil {
				p.fault(one, "weights: %.80q: %v", one.Value, err)
				return ""
			}
			// YAML would split [fit=2,balance=0] into two cases.
			if !isText || inBrackets && one.Style&quoted == 0 {
				p.fault(one, "weights: each case must be a quoted string, as in %s", weightsExample)
				return ""
			}
		}

		compact := *one // the name of a case has no spaces within a value
		compact.Value = strings.Join(strings.Fields(one.Value), "")
		list.Content = append(list.Content, &compact)
	}

	chosen := p.choose(list, "weights", textType, "weights")
	if chosen == nil || chosen.Value == defaultWeights {
		return ""
	}
	return chosen.Value
}
