package nodetest

import (
	"time"

	"pgregory.net/rapid"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/plan"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// DrawAge draws a duration from either side of the core's timeouts.
func DrawAge(t *rapid.T, what string) time.Duration {
	return rapid.SampledFrom([]time.Duration{0, time.Second, 20 * time.Second,
		59 * time.Second, 2 * time.Minute, 9 * time.Minute, time.Hour}).Draw(t, what)
}

// Now is the time at which tests decide.
var Now = time.Unix(1_700_000_000, 0)

// Job returns version 1 of a job of incarnation 7.
func Job(name string, replicas int) *record.Job {
	spec := api.NewJob()
	spec.Name = name
	spec.Driver = "process"
	spec.Command = []string{"sleep", "1d"}
	spec.Replicas = replicas
	return &record.Job{Spec: spec, Stamp: gossip.Stamp{Major: 7, Minor: 1, Writer: "w"}, Hash: spec.TemplateHash(0)}
}

func half() float64 { return 0.5 }

// Observe has w remember the vacancies that there are, as a Core does at each tick.
func Observe(w *world.World) {
	for k, v := range plan.VacancyUpdates(w, half) {
		if m := w.Memory[k]; m != nil && m.Vacancy != nil && v != nil {
			*m.Vacancy = *v // tests change it further
		} else {
			w.Memory[k] = &world.SlotMemory{Vacancy: v}
		}
	}
}

// Strings returns the text of each action.
func Strings(actions []action.Action) []string {
	out := make([]string, len(actions))
	for i, a := range actions {
		out[i] = a.String()
	}
	return out
}

// Somebody is a valid id of a node.
const Somebody = "12D3KooWGJe13fT97uMcmT5NSDzs1WwGMUXNPbTa2LvHbWwT7cAU"

// Encode returns the record that stores v, and checks that it is valid.
func Encode[T any](t interface{ Fatal(...any) }, encode func(T, time.Time) (gossip.Record, error), v T) gossip.Record {
	r, err := encode(v, Now)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Check(); err != nil {
		t.Fatal(err)
	}
	return r
}

// Year is how far tests set a clock wrong.
const Year = 365 * 24 * time.Hour
