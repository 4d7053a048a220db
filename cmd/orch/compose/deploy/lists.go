package deploy

import "slices"

// This file has helpers for slices.

// filter returns a new slice with the items for which keep is true. The result is nil only if items is nil.
func filter[T any](items []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !keep(item) })
}

// without returns a copy of items from which the unwanted ones are removed.
func without[T comparable](items []T, unwanted ...T) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return slices.Contains(unwanted, item) })
}

// sortedUnique returns the strings of all lists, sorted and without duplicates.
func sortedUnique(lists ...[]string) []string {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}
