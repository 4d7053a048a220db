package runtime_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
)

func TestLogSearch(t *testing.T) {
	line := func(text string) api.LogLine { return api.LogLine{Stream: "stdout", Line: text} }
	piece := func(text string) api.LogLine { return api.LogLine{Stream: "stdout", Line: text, Partial: true} }
	other := api.LogLine{Stream: "stderr", Line: "other"}
	for _, c := range []struct {
		name, text string
		lines      []api.LogLine
		want       []string
	}{
		{"no text", "", []api.LogLine{line("a"), line("")}, []string{"a", ""}},
		{"without capitals", "err", []api.LogLine{line("an ERROR"), line("Error"), line("fine")}, []string{"an ERROR", "Error"}},
		{"with a capital", "Err", []api.LogLine{line("an ERROR"), line("Error"), line("error")}, []string{"Error"}},
		{"no regular expression", "a.c [x]", []api.LogLine{line("abc x"), line("a.c [x]")}, []string{"a.c [x]"}},
		{"letters that are not English", "ärger", []api.LogLine{line("ÄRGER"), line("arger")}, []string{"ÄRGER"}},
		{"colours", "get /x 500", []api.LogLine{line("GET /x \x1b[1;31m500\x1b[0m")}, []string{"GET /x \x1b[1;31m500\x1b[0m"}},
		{
			"in the last piece", "end", []api.LogLine{piece("begin "), other, piece("middle "), line("end"), line("next")},
			[]string{"begin ", "middle ", "end"},
		},
		{"in the first piece", "begin", []api.LogLine{piece("begin "), other, line("end"), line("next")}, []string{"begin ", "end"}},
		{"across two pieces", "time", []api.LogLine{piece("a ti"), line("me"), line("time")}, []string{"a ti", "me", "time"}},
		{"not across two lines", "time", []api.LogLine{piece("a "), line("ti"), line("me")}, nil},
	} {
		search := runtime.NewLogSearch(api.LogOptions{Grep: c.text})
		var got []string
		for _, l := range c.lines {
			testkit.Must(t, search.Pass(l, func(l api.LogLine) error { got = append(got, l.Line); return nil }))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// A line without an end, which has the text only after many mebibytes, takes no more memory than one.
func TestLogSearchIsBounded(t *testing.T) {
	search, got := runtime.NewLogSearch(api.LogOptions{Grep: "end"}), 0
	each := func(l api.LogLine) error { got += len(l.Line); return nil }
	for range 1000 {
		testkit.Must(t, search.Pass(api.LogLine{Line: strings.Repeat("x", runtime.MaxLogLine), Partial: true}, each))
	}
	testkit.Must(t, search.Pass(api.LogLine{Line: "end"}, each))
	if want := 1<<20 + len("end"); got != want {
		t.Errorf("got %d bytes of the line, want %d", got, want)
	}
}

// The lines of a log may come in another order than that of their times.
func TestLogTail(t *testing.T) {
	begin := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		lines []int // seconds after begin
		tail  int
		want  int
	}{
		{[]int{1, 2, 3}, 5, 0},
		{[]int{1, 3, 2, 4}, 2, 3},
		{[]int{1, 2, 2, 2}, 1, 2},
	} {
		tail := runtime.NewLogTail(api.LogOptions{Tail: c.tail, Since: begin, Grep: "x"})
		for _, s := range c.lines {
			tail.Add(begin.Add(time.Duration(s) * time.Second))
		}
		want := api.LogOptions{Tail: -1, Since: begin.Add(time.Duration(c.want) * time.Second), Grep: "x"}
		if got := tail.Since(); !reflect.DeepEqual(got, want) {
			t.Errorf("the last %d of %v: got %+v, want %+v", c.tail, c.lines, got, want)
		}
	}
}
