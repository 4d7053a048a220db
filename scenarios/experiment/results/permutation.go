package results

import (
	"math"
	"math/rand/v2"
	"slices"
)

const (
	exactLimit   = 20_000  // of all runs times those of the smaller result, such as 100 runs against 100
	randomSplits = 200_000 // estimate a p-value of 0.05 with a standard error of 0.0005
)

// pValue returns the two-sided p-value of the Mann-Whitney U test, by permutation. Among all ways to split the values into groups as
// large as a and b, it is the share whose rank sum is at least as far from its mean as the observed one. Doubling one tail would be
// wrong, because ties make the distribution skewed.
func pValue(a, b []float64) float64 {
	if len(a) > len(b) {
		a, b = b, a
	}
	pooled := slices.Concat(a, b)
	slices.Sort(pooled)

	// Tied values share the mean of their ranks, which is doubled to be a whole number.
	rank := func(v float64) int {
		first, _ := slices.BinarySearch(pooled, v)
		end, _ := slices.BinarySearch(pooled, math.Nextafter(v, Never))
		return first + end - 1
	}
	ranks := make([]int, len(pooled))
	for i, v := range pooled {
		ranks[i] = rank(v)
	}
	observed := 0
	for _, v := range a {
		observed += rank(v)
	}

	mean := len(a) * (len(pooled) - 1)
	distance := func(sum int) int { return max(sum-mean, mean-sum) }
	isExtreme := func(sum int) bool { return distance(sum) >= distance(observed) }
	if len(a)*len(pooled) > exactLimit {
		return estimatedShare(ranks, len(a), isExtreme)
	}
	return exactShare(ranks, len(a), isExtreme)
}

// exactShare returns the share of all choices of size ranks whose sum is extreme. The ranks are sorted.
func exactShare(ranks []int, size int, isExtreme func(sum int) bool) float64 {
	ways := make([][]float64, size+1) // by the number of chosen ranks, and their sum
	for chosen := range ways {
		ways[chosen] = make([]float64, chosen*ranks[len(ranks)-1]+1)
	}
	ways[0][0] = 1
	for i, rank := range ranks {
		for chosen := min(i, size-1); chosen >= 0; chosen-- {
			for sum, count := range ways[chosen][:chosen*rank+1] {
				ways[chosen+1][sum+rank] += count
			}
		}
	}

	var extreme, all float64
	for sum, count := range ways[size] {
		all += count
		if isExtreme(sum) {
			extreme += count
		}
	}
	return extreme / all
}

// estimatedShare estimates [exactShare] from random choices. It shuffles the ranks, with a fixed seed so that results are repeatable.
func estimatedShare(ranks []int, size int, isExtreme func(sum int) bool) float64 {
	random := rand.New(rand.NewPCG(1, 1))
	extreme := 1.0 // the observed choice counts too, so the estimate is never 0
	for range randomSplits {
		sum := 0
		for i := range size {
			j := i + random.IntN(len(ranks)-i)
			ranks[i], ranks[j] = ranks[j], ranks[i]
			sum += ranks[i]
		}
		if isExtreme(sum) {
			extreme++
		}
	}
	return extreme / (randomSplits + 1)
}
