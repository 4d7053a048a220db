package results

import (
	"cmp"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
)

// enumerate computes a p-value without ranks: it tries every split, and compares every pair of values.
func enumerate(a, b []float64) float64 {
	pooled := slices.Concat(a, b)
	lead := func(split uint) int {
		wins := 0
		for i, x := range pooled {
			for j, y := range pooled {
				if split>>i&1 == 1 && split>>j&1 == 0 {
					wins += cmp.Compare(x, y)
				}
			}
		}
		return max(wins, -wins)
	}

	observed := lead(1<<len(a) - 1)
	var extreme, all float64
	for split := range uint(1) << len(pooled) {
		if bits.OnesCount(split) != len(a) {
			continue
		}
		all++
		if lead(split) >= observed {
			extreme++
		}
	}
	return extreme / all
}

func TestPValueIsThatOfAllPermutations(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for range 300 {
		levels := []float64{0, endless, 1, 0.5, 2, 3, 5, 8, 13, 21}[:1+random.IntN(10)]
		draw := func() (values []float64) {
			for range 1 + random.IntN(8) {
				values = append(values, levels[random.IntN(len(levels))])
			}
			return values
		}

		a, b := draw(), draw()
		if got, swapped, want := pValue(a, b), pValue(b, a), enumerate(a, b); got != want || swapped != want {
			t.Fatalf("%v against %v: got %v, and %v in the other order, want %v", a, b, got, swapped, want)
		}
	}
}

// If only the smaller result has failures, the p-value is the chance that all of them fall into it.
func TestPValueOfRareFailures(t *testing.T) {
	for _, tt := range []struct {
		clean, other    int
		want, tolerance float64
	}{
		{20, 10, 10.0 / 30 * 9 / 29, 1e-12},
		{120, 60, 60.0 / 180 * 59 / 179, 1e-12},
		{200, 100, 100.0 / 300 * 99 / 299, 0.003}, // estimated
	} {
		a, b := make([]float64, tt.clean), make([]float64, tt.other)
		b[0], b[1] = 160, 3
		if got, swapped := pValue(a, b), pValue(b, a); got != swapped || math.Abs(got-tt.want) > tt.tolerance {
			t.Errorf("%d against %d runs: got %v, and %v in the other order, want %v", tt.clean, tt.other, got, swapped, tt.want)
		}
	}
}
