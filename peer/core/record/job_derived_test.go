package record_test

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

func TestASealedJobComputesItsVersionsOnce(t *testing.T) {
	previous := api.Job{Name: "web", Image: "web:1"}
	job := &record.Job{Spec: api.Job{Name: "web", Image: "web:2", Replicas: 100}, Previous: &previous, Hash: "current"}
	hash := previous.TemplateHash(0)
	job.Seal()

	if got := job.SpecWithHash(hash); got != job.Previous {
		t.Errorf("got the spec %v, want the previous one", got)
	}
	allocations := testing.AllocsPerRun(10, func() {
		job.SpecWithHash(hash)
		job.PreviousVersion()
	})
	if allocations != 0 {
		t.Errorf("got %v allocations for a repeated question, want 0", allocations)
	}

	reverted := *job
	reverted.Spec = previous
	if got := reverted.SpecWithHash(hash); got != &reverted.Spec {
		t.Errorf("a changed copy: got the spec %v, want its own", got)
	}
}
