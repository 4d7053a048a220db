package taskname_test

import (
	"testing"

	"github.com/exitae337/orchestergo/runtime/util/taskname"
)

func TestCut(t *testing.T) {
	type parts struct {
		number, service string
		found           bool
	}
	for name, want := range map[string]parts{
		"tasks.db":         {"", "db", true},
		"0.tasks.db":       {"0", "db", true},
		"12.tasks.db.shop": {"12", "db.shop", true},
		"db":               {service: "db"},
		"0.db":             {service: "0.db"},
		"0.tasks":          {service: "0.tasks"},
		".tasks.db":        {service: ".tasks.db"},
		"-1.tasks.db":      {service: "-1.tasks.db"},
		"1a1.tasks.db":     {service: "1a1.tasks.db"},
		"":                 {},
	} {
		var got parts
		got.number, got.service, got.found = taskname.Cut(name)
		if got != want {
			t.Errorf("%q: got %+v, want %+v", name, got, want)
		}
	}
}
