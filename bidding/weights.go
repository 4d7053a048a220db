package bidding

import "github.com/exitae337/orchestergo/api"

// Weights replace the weights of score terms, by the name of the term. Only simulations use them: the scores of real nodes are
// comparable because all have the same weights.
type Weights map[string]float64

// DefaultTerms returns the terms that every bid has, with the weights of real nodes for a job that spreads.
func DefaultTerms() []api.Term {
	in := fitnessInput{job: &api.Job{}}
	return in.terms()
}

// of returns the overridden weight of a term, or the fallback if there is no override.
func (w Weights) of(term string, fallback float64) float64 {
	if weight, ok := w[term]; ok {
		return weight
	}
	return fallback
}
