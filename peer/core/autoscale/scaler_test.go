package autoscale_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/autoscale"
)

func TestObstacleIsReported(t *testing.T) {
	ingress := []api.Port{{Published: 8080, Target: 80, Mode: "ingress"}}

	// A load returns the use of a slot's task. The target is 100.
	oneBusy := func(slot, _ int) api.CPUs {
		if slot == 0 {
			return 190
		}
		return 1
	}
	allBusy := func(int, int) api.CPUs { return 190 }
	after200Seconds := func(use api.CPUs) func(slot, second int) api.CPUs {
		return func(slot, second int) api.CPUs {
			if second > 200 {
				return use
			}
			return oneBusy(slot, second)
		}
	}

	for _, tt := range []struct {
		name  string
		ports []api.Port
		load  func(slot, second int) api.CPUs
		want  []int // the seconds at which the report begins and ends
	}{
		{"one busy task at an ingress port", ingress, oneBusy, []int{120}},
		{"one busy worker", nil, oneBusy, []int{600}},
		{"the maximum at an ingress port", ingress, allBusy, []int{600}},
		{"another obstacle follows", ingress, after200Seconds(190), []int{120}},
		{"the load ends", ingress, after200Seconds(1), []int{120, 235}},
	} {
		s := newService(t, nil)
		s.job.Spec.Replicas = 6
		s.job.Spec.Autoscale.Max = 6
		s.job.Spec.Ports = tt.ports

		isStuck := autoscale.NewAlertWatch()
		used := make([]time.Duration, 6)
		wasStuck := false
		var got []int
		for second := 0; second <= 700; second += 5 {
			s.world.Now = s.world.Now.Add(autoscale.Interval)
			readings := autoscale.Readings{}
			for slot := range used {
				task := s.world.AssignmentOf(s.job.Slot(slot))
				task.ContainerID = fmt.Sprint(slot)
				task.OpenPorts = "80"
				used[slot] += autoscale.Interval * time.Duration(tt.load(slot, second)) / time.Duration(api.Core)
				age := time.Hour + time.Duration(second)*time.Second
				readings.Add(task.Owner(), []autoscale.Reading{{Container: task.ContainerID, Age: age, CPU: used[slot]}})
			}

			if stuck := isStuck(s.world, s.job, readings); stuck != wasStuck {
				got = append(got, second)
				wasStuck = stuck
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got changes after %v s, want %v s", tt.name, got, tt.want)
		}
	}
}
