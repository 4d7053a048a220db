package api

// NewestFormat returns the highest format of any job option, for tests that import packages above this one.
func NewestFormat() (newest int) {
	for _, o := range options {
		newest = max(newest, o.format)
	}
	return newest
}
