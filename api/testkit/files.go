package testkit

import (
	"os"
	"testing"
)

// Write makes a file that only this user can read, or replaces the text of one.
func Write[T string | []byte](t testing.TB, path string, text T) {
	t.Helper()
	Must(t, os.WriteFile(path, []byte(text), 0o600))
}

// Read returns the text of a file.
func Read(t testing.TB, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	Must(t, err)
	return string(b)
}

// Names returns what a directory has, hidden files included, in alphabetical order.
func Names(t testing.TB, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	Must(t, err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// Golden returns the text of a file with which a test compares got. If the environment has
// UPDATE_GOLDEN, it first writes got there.
func Golden(t testing.TB, path, got string) string {
	t.Helper()
	if os.Getenv("UPDATE_GOLDEN") != "" {
		Must(t, os.WriteFile(path, []byte(got), 0o644)) //nolint:gosec // it is no secret
	}
	return Read(t, path)
}
