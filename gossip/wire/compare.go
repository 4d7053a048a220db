package wire

import (
	"fmt"
	"slices"
	"strings"
)

// CompareVersions compares the first three numbers of two versions of a program, and returns -1, 0 or 1. So 0.10.0-dev equals 0.10.0.
func CompareVersions(a, b string) int {
	numbers := func(version string) []int {
		n := make([]int, 3)
		_, _ = fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d.%d", &n[0], &n[1], &n[2]) // those that are missing are 0
		return n
	}
	return slices.Compare(numbers(a), numbers(b))
}
