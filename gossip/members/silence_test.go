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
		s.Begin("a", 3, now, now)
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
		got = append(got, s.Begin(id, members.PromptSilences(8), time.Time{}, time.Now()))
	}
	if want := []bool{true, false, true, false}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlySilencesWithOneCauseAreLimited(t *testing.T) {
	var s members.Silences
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	got := []bool{s.Begin("a", 1, at(0), at(2)), s.Begin("b", 1, at(1), at(3)), s.Begin("c", 1, at(5), at(7))}
	if want := []bool{true, false, true}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWitnessesBelongToOneSilence(t *testing.T) {
	var s members.Silences
	first, second := time.Unix(1, 0), time.Unix(2, 0)
	s.Begin("a", 1, first, first)
	s.SetWitnesses("a", first, 2)
	got := []int{s.Witnesses("a")}

	s.End("a", true, second)
	s.Begin("a", 1, second, second)
	s.SetWitnesses("a", first, 3)
	got = append(got, s.Witnesses("a"))
	if want := []int{2, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
