package trace

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/bidding"
)

// maxWeight limits a weight. Scores have four decimals, so a larger one would round the other terms away.
const maxWeight = 100

// VaryingTerms are the score terms in which simulated nodes differ. They have no zones, images, slow starts or failures.
var VaryingTerms = []string{"fit", "balance", "siblings"}

// DefaultWeights returns the weights of real nodes, in the form that [ParseWeights] reads.
func DefaultWeights() string {
	var pairs []string
	for _, t := range bidding.DefaultTerms() {
		pairs = append(pairs, fmt.Sprintf("%s=%g", t.Name, t.Weight))
	}
	return strings.Join(pairs, ",")
}

// ParseWeights reads weights such as "fit=2,balance=0".
func ParseWeights(text string) (bidding.Weights, error) {
	var terms []string
	for _, t := range bidding.DefaultTerms() {
		terms = append(terms, t.Name)
	}

	weights := bidding.Weights{}
	for pair := range strings.SplitSeq(text, ",") {
		term, value, paired := strings.Cut(pair, "=")
		term = strings.TrimSpace(term)
		weight, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
		_, repeated := weights[term]

		switch {
		case !paired:
			return nil, errors.New("expected TERM=WEIGHT pairs, such as fit=2,balance=0")
		case !slices.Contains(terms, term):
			return nil, fmt.Errorf("unknown term %.40q: the terms are %s", term, strings.Join(terms, ", "))
		case repeated:
			return nil, fmt.Errorf("%s is given twice", term)
		case err != nil || math.IsNaN(weight) || weight < 0 || weight > maxWeight:
			return nil, fmt.Errorf("the weight of %s must be a number from 0 to %d", term, maxWeight)
		}
		weights[term] = weight
	}
	return weights, nil
}
