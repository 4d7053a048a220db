package main

import (
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

func TestCheckDir(t *testing.T) {
	for statement, want := range map[string]int{
		"if x := f(); x {}":              0,
		"if _, err = f(); err != nil {}": 0,
		"for i = 0; i < 3; i++ {}":       0,
		"if x, err = f(); err != nil {}": 1,
		"if p.err = f(); fast {}":        1,
		"if a {} else if n++; n > 3 {}":  1,
		"if f(); done {}":                1,
		"switch x = f(); {}":             1,
		"switch x = f(); x.(type) {}":    1,
	} {
		dir := t.TempDir()
		testkit.Write(t, filepath.Join(dir, "a.go"), []byte("package a\nfunc _() {\n"+statement+"\n}\n"))
		got, err := checkDir(dir)
		if err != nil || len(got) != want {
			t.Errorf("%s: got %v, %v; want %d faults", statement, got, err, want)
		}
	}
}
