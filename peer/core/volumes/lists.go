package volumes

import "slices"

// This file has helpers for slices.

// intersection returns the elements of a that are also in b, in the order of a.
func intersection(a, b []string) (common []string) {
	for _, name := range a {
		if slices.Contains(b, name) {
			common = append(common, name)
		}
	}
	return common
}

// appendUnique appends the item unless the list already contains it.
func appendUnique[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
