package capacity

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestIsUncontested(t *testing.T) {
	waiter := func(name string, priority int, class Class, seat Seat) *Waiter {
		j := &record.Job{Spec: api.Job{Name: name, Priority: priority}}
		return &Waiter{Job: j, Key: j.Slot(0), Class: class, Seat: seat}
	}
	here := Seat{Node: "here", Fits: true, Ready: true}
	elsewhere := Seat{Node: "elsewhere", Fits: true, Ready: true}

	for name, test := range map[string]struct {
		other *Waiter
		want  bool
	}{
		"an equal waiter is seated here":        {waiter("db", 0, ClassService, here), true},
		"a higher priority is seated elsewhere": {waiter("db", 1, ClassService, elsewhere), true},
		"a higher priority is seated here":      {waiter("db", 1, ClassService, here), false},
		"a service that is down is seated here": {waiter("db", 0, ClassDown, here), false},
		"a global task is seated here":          {waiter("db", 0, ClassGlobal, here), false},
		"a waiter has no seat":                  {waiter("db", 0, ClassService, Seat{}), false},
	} {
		web := waiter("web", 0, ClassDown, here)
		q := &Queue{Waiters: []*Waiter{test.other, web}, first: map[string]*Waiter{"web": web, "db": test.other}}

		if got := q.IsUncontested("web", "here"); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
		if q.IsUncontested("new", "here") {
			t.Errorf("%s: got true for a job that is not in the queue, want false", name)
		}
	}
}
