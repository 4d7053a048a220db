package api

// NewestFormat returns the highest format of any job option, for tests that import packages above this one.
func NewestFormat() int { return newestFormat }
