package testkit

import "testing"

// ShortSkip is the reason with which [Long] skips a test.
const ShortSkip = "too long for -short; make test-all runs it"

// Long skips the test under go test -short, which make test runs. Call it in a test that takes a second or more.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip(ShortSkip)
	}
}
