package output_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

func TestJSONHasNoControlCharacters(t *testing.T) {
	const value = "ü😀\u009b\u007f\u202e\U000e0041"
	list, err := output.Read[string]([]byte(`"`+value+"\"\n"), nil)
	testkit.Must(t, err)

	var got strings.Builder
	testkit.Must(t, output.PrintJSON(&got, value))
	for _, format := range []string{"json", "jsonl"} {
		testkit.Must(t, output.Printer[string]{}.Print(&got, output.Options{Format: format}, list))
	}
	if want := strings.Repeat(`"ü😀\u009b\u007f\u202e\udb40\udc41"`+"\n", 3); got.String() != want {
		t.Errorf("got %q, want %q", got.String(), want)
	}
}
