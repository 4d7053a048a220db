package jobops

import (
	"encoding/csv"
	"errors"
	"slices"
	"testing"
)

func TestWithImageIsCSV(t *testing.T) {
	got, err := splitServices([]string{`db,"cache"`, "", "web"})
	if want := []string{"db", "cache", "web"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}

	if got, err := splitServices([]string{`"db`}); !errors.Is(err, csv.ErrQuote) {
		t.Errorf("got %q and %v, want an error about the quote", got, err)
	}
}
