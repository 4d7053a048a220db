package members_test

import (
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/gossip/members"
)

func TestStallsAreDamped(t *testing.T) {
	var s members.Silences
	now := time.Now()
	var got []int
	for _, answered := range []bool{false, true, true, true, true} {
		s.Begin("a", 3, now)
		s.End("a", answered, now)
		got = append(got, s.Knocks("a", now))
	}

	got = append(got, s.Knocks("b", now), s.Knocks("a", now.Add(time.Hour)))
	if want := []int{20, 40, 80, 160, 160, 20, 20}; !slices.Equal(got, want) {
		t.Errorf("got the knocks %v, want %v", got, want)
	}
}

func TestAtMostAThirdIsSilent(t *testing.T) {
	var s members.Silences
	var got []bool
	for _, id := range []string{"a", "a", "b", "c"} {
		got = append(got, s.Begin(id, members.PromptSilences(8), time.Now()))
	}
	if want := []bool{true, false, true, false}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
