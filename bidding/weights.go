package bidding

import "github.com/exitae337/orchestergo/api"

// Weights replace the weights of score terms, by the name of the term. Only simulations and experiments use them. Scores are comparable
// only if all nodes have the same weights, so those of real clusters are fixed. Weights must not be modified once they are in use.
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
